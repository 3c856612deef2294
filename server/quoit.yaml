# Configuration of quoitd; see quoit.yaml(5). A line such as "#weight: 1" shows the default,
# unless its comment says "Example". After a change, check the file and restart the node:
#
#     quoitd --config /etc/quoit/quoit.yaml --check-config
#
# Unchanged, this file runs a single node that only this machine can reach.

# ---- node ----------------------------------------------------------------------------------------

# Data directory; created if it does not exist. This key has no default.
data: /var/lib/quoit

# Node name, unique in the cluster; fixed at the first start. The default is "n-" followed by the
# start of the node's id or, with tls, the name in the certificate. Example:
#name: n1

# ---- addresses -----------------------------------------------------------------------------------

# Address for client connections.
#listen: 127.0.0.1:7400

# Address for connections from other nodes. With tls and without plain-until, the default is port
# 7401 on the hosts of listen and advertise, unless listen is a loopback address.
#peer-listen: 127.0.0.1:7401

# Address for monitoring (/metrics, /healthz, /readyz) and the web console (/), or off. Without TLS,
# the web console shows keys.
#http-listen: 127.0.0.1:7402

# Host names under which the web console may be opened without TLS. localhost and loopback addresses
# are always allowed. Without this key, requests over loopback may use only those, and requests from
# other machines may use any name. Example:
#allowed-hosts: quoit.example.com

# Address for Redis clients, such as 127.0.0.1:6379, or off.
#redis-listen: off

# Bucket that stores the keys of Redis clients; created on first use. Use the same name on all
# nodes.
#redis-bucket: redis

# Whether Redis clients may run Lua scripts. Use the same value on all nodes.
#redis-scripts: on

# Run an MSET, or a MULTI without WATCH, of more than 1,000 keys (100 below cluster level 7) in
# atomic parts of 100 keys, instead of refusing it. Other clients can then see a batch half applied,
# and a failure can leave it so.
#redis-split-batches: off

# Address advertised to clients; defaults to listen. Required when listen is 0.0.0.0 or [::].
# Example:
#advertise: 10.0.0.1:7400

# Address advertised to other nodes; defaults to peer-listen. Required when peer-listen is 0.0.0.0
# or [::]. Example:
#peer-advertise: 10.0.0.1:7401

# ---- security: addresses other than loopback need tls or insecure --------------------------------

# Enables TLS and authentication of users and nodes. The directory holds this node's ca.crt,
# tls.crt, tls.key and optionally ca.crl, as created by "quoit cert". The node's user must be able
# to read it. Changed files are reloaded within a second. Example:
#tls: /etc/quoit/tls

# With tls: also accept unauthenticated plain text until this date, so that a running cluster can
# migrate to TLS node by node. At most 30 days ahead; a past date is harmless. Example:
#plain-until: 2025-01-31T18:00:00Z

# Allows non-loopback addresses without tls. There is no encryption and no authentication: anyone
# who can reach the ports can read and change all data. For private networks only.
#insecure: false

# File to which logins, denied requests and administrative changes are appended. By default they go
# to the node's log. Use /dev/stdout for standard output. Example:
#audit-log: /var/lib/quoit/audit.log

# Addresses or networks of gateways that may forward their callers' addresses, for the limit on
# wrong passwords and the audit log. By default there are none. Example:
#trusted-proxy: [10.0.0.7, 10.0.1.0/24]

# Connection limit per user on this node, for users without their own limit. The default is 7/8 of
# max-connections. Example:
#max-user-connections: 1000

# ---- cluster: set these before the first start ---------------------------------------------------

# Peer addresses of the nodes that bootstrap a new cluster, including this node. Give each of them
# the same list. A node that is not in the list joins the listed nodes' cluster, if they have one.
# Cannot be combined with join; with neither, the node forms a single-node cluster. Example:
#cluster: [10.0.0.1:7401, 10.0.0.2:7401, 10.0.0.3:7401]

# Peer addresses of some nodes of an existing cluster. This node joins it, and stores no data until
# you run "quoit admin add". Example:
#join: [10.0.0.1:7401, 10.0.0.2:7401]

# File with a join token from "quoit cert token". The join token provides the node's name, its
# certificates (saved in DATA/tls), the peers to join, and the host to listen on. A used join token
# is ignored; a new one for the same node replaces its certificates. Example:
#join-token: /etc/quoit/join.token

# Replication factor: the number of nodes that store each key, 1 to 7.
#replicas: 3

# Failure domain of the node, such as a rack or site. The replicas of a key are placed in different
# zones. In eu/a, eu is a region, and they spread over regions first.
# By default the node has no zone. Example:
#zone: rack1

# This node's share of the data, relative to the other nodes.
#weight: 1

# ---- resources -----------------------------------------------------------------------------------

# Number of worker threads that serve requests. The default is the number of CPUs available to the
# process, minus one, and at most one per 256 MiB of memory. Example:
#workers: 4

# Memory budget, used to size the node's buffers; not a hard limit. The default is all the memory of
# the machine or the cgroup. Example:
#memory: 4GiB

# Directory of the write-ahead log, to put it on a separate device. By default the log is in the
# data directory. The systemd unit must be allowed to write there: see quoitd(8). Example:
#log-dir: /srv/quoit-log

# Maximum size of the stored data. Puts are refused when it is 85 % full. It reserves address space,
# not memory, and can be raised at any restart. Unless you set it, only the disk limits a node with
# sorted runs.
#map-size: 64GiB

# When records are kept in compressed sorted runs: always, never or auto. auto converts when the
# data exceeds 3/4 of `memory`, or 32GiB if map-size is not set. The node converts its data in the
# background, in either direction.
#sorted-runs: auto

# Minimum retention of tombstones and expired records (only seconds on a full node). After that they
# are purged once all replicas agree. Use the same value on all nodes.
#purge-age: 10m

# Retention of transaction outcomes, and the interval between scans for unfinished transactions. Use
# the same value on all nodes.
#outcome-age: 10m

# How long this node's clock must run without a jump, and agree with the other nodes, before expired
# records may be purged from disk. This keeps a wrong clock from purging live records.
#clock-trust: 1h

# Check interval of the steward, which automatically splits, merges, moves, opens and drops the
# partitions of buckets. A partition is split after 6 checks find it busy, and merged after 60 find
# it small. Use the same value on all nodes.
#steward-every: 10s

# Bytes per second at which the background scrub verifies checksums: 4KiB or more, or 0 for off. By
# default it reads all records once a day. A busy node may scrub more slowly. Example:
#scrub-rate: 10MiB

# ---- logging (to standard error) -----------------------------------------------------------------

# Threshold above which a request is logged, and listed by `quoit admin slow`: 10ms or more, or off.
#slow-request: 100ms

# Minimum severity to log: error, warn, info or debug.
#log-level: info

# Log format: logfmt, or json for one object per line.
#log-format: logfmt

# ---- rarely changed limits -----------------------------------------------------------------------

# An idle client connection is closed after this time.
#idle-timeout: 10m

# Time in which the rest of a message must arrive after its first byte. Each MiB of the message adds
# one second.
#frame-timeout: 10s

# A connection is closed if its client reads none of the pending replies for this long.
#stall-timeout: 10s

# Grace period for requests in flight when the node stops. Keep it well below TimeoutStopSec of the
# systemd unit.
#stop-timeout: 5s

# If the node cannot reach a majority of the voters (the consensus group for cluster metadata) for
# this long, it refuses administrators, whose permissions may have been revoked in the meantime.
#cut-off-time: 1m

# Maximum number of client connections. The node lowers it to half of its open file limit, if that
# is less.
#max-connections: 16384
