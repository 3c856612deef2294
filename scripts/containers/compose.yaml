# Three nodes and an HTTP gateway, for development and tests (docs/operate/containers.md).
#
# INSECURE: no encryption, no passwords. Every program on this machine and every container in this
# network can read, change and delete all data. Publish the ports on 127.0.0.1 only.
#
# Each node publishes its ports for clients, for the web console and for Redis clients. The Redis
# port on the host is not 6379, in case a Redis server is running there.
name: quoit

x-node: &node
  image: quoit
  pull_policy: never  # it is built from the Containerfile
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: 1g  # the node sizes its buffers from this limit
  stop_grace_period: 2m  # on shutdown a node flushes recent writes to the data file
  healthcheck:
    test: [CMD, quoit, ping]
    interval: 5s
    start_period: 5m  # after a crash the node first replays its write-ahead log

services:
  quoit-0:
    <<: *node
    command: >-
      --name=quoit-0 --advertise=quoit-0:7400 --peer-advertise=quoit-0:7401
      --insecure --listen=0.0.0.0:7400 --peer-listen=0.0.0.0:7401 --workers=2
      --http-listen=0.0.0.0:7402 --allowed-hosts=localhost --redis-listen=0.0.0.0:6379
      --cluster=quoit-0:7401,quoit-1:7401,quoit-2:7401
    ports: ["127.0.0.1:7400:7400", "127.0.0.1:7402:7402", "127.0.0.1:7403:6379"]
    volumes: ["data-0:/var/lib/quoit"]
  quoit-1:
    <<: *node
    command: >-
      --name=quoit-1 --advertise=quoit-1:7400 --peer-advertise=quoit-1:7401
      --insecure --listen=0.0.0.0:7400 --peer-listen=0.0.0.0:7401 --workers=2
      --http-listen=0.0.0.0:7402 --allowed-hosts=localhost --redis-listen=0.0.0.0:6379
      --cluster=quoit-0:7401,quoit-1:7401,quoit-2:7401
    ports: ["127.0.0.1:7410:7400", "127.0.0.1:7412:7402", "127.0.0.1:7413:6379"]
    volumes: ["data-1:/var/lib/quoit"]
  quoit-2:
    <<: *node
    command: >-
      --name=quoit-2 --advertise=quoit-2:7400 --peer-advertise=quoit-2:7401
      --insecure --listen=0.0.0.0:7400 --peer-listen=0.0.0.0:7401 --workers=2
      --http-listen=0.0.0.0:7402 --allowed-hosts=localhost --redis-listen=0.0.0.0:6379
      --cluster=quoit-0:7401,quoit-1:7401,quoit-2:7401
    ports: ["127.0.0.1:7420:7400", "127.0.0.1:7422:7402", "127.0.0.1:7423:6379"]
    volumes: ["data-2:/var/lib/quoit"]
  gateway:
    <<: *node
    entrypoint: [quoit, gateway]
    command: >-
      --endpoints=quoit-0:7400,quoit-1:7400,quoit-2:7400 --threads=2
      --insecure --listen=0.0.0.0:7480 --allow-host=gateway
    ports: ["127.0.0.1:7480:7480"]
    volumes: [/var/tmp]  # large SQL sorts spill to disk
    depends_on: [quoit-0, quoit-1, quoit-2]
    healthcheck:
      test:  # the image has no curl
        - CMD
        - bash
        - -c
        - >-
          exec 3<>/dev/tcp/127.0.0.1/7480 &&
          printf 'GET /readyz HTTP/1.0\r\nHost: localhost\r\n\r\n' >&3 && grep -qx ready <&3
      interval: 5s
      start_period: 5m

volumes:
  data-0:
  data-1:
  data-2:
