# Configuration of quoitd; see quoit.yaml(5). A line such as "#weight: 1" shows the default,
# unless its comment says "Example". After a change, check the file and restart the node:
#
#     quoitd --config /etc/quoit/quoit.yaml --check-config
#
# As it stands, this is a store of one node that only this machine can reach.

# ---- node ----------------------------------------------------------------------------------------

# Directory of the node's data; made if it does not exist. This key has no default.
data: /var/lib/quoit

# Name of the node, unique in the cluster; taken at the first start. By default "n-" and the
# beginning of the node's id; with tls, the name in the certificate. Example:
#name: n1

# ---- addresses -----------------------------------------------------------------------------------

# Address for clients.
#listen: 127.0.0.1:7400

# Address for the other nodes. With tls, and without plain-until, the default is port 7401 on the
# hosts of listen and advertise, unless listen is loopback.
#peer-listen: 127.0.0.1:7401

# Address for monitors (/metrics, /healthz, /readyz) and for the page in the
# browser (/), or off. Without TLS the page shows keys.
#http-listen: 127.0.0.1:7402

# Hosts under which the web console is served without TLS, besides localhost and loopback
# addresses. By default it is served under any host, except over loopback. Example:
#allowed-hosts: quoit.example.com

# Address for Redis clients, such as 127.0.0.1:6379, or off.
#redis-listen: off

# Bucket that holds the keys of Redis clients. It is made at its first use. Use the same name on
# all nodes.
#redis-bucket: redis

# Address that clients are told to dial; by default that of listen. Needed when listen is 0.0.0.0
# or [::]. Example:
#advertise: 10.0.0.1:7400

# Address that other nodes are told to dial; by default that of peer-listen. Needed when
# peer-listen is 0.0.0.0 or [::]. Example:
#peer-advertise: 10.0.0.1:7401

# ---- security: addresses other than loopback need tls or insecure --------------------------------

# Folder with this node's certificates: ca.crt, tls.crt, tls.key, and optionally ca.crl. "quoit cert"
# makes it; the node's user must be able to read it. Connections are then encrypted, and only known
# users and nodes get in. Changed files are read within a second. Example:
#tls: /etc/quoit/tls

# With tls: the date until which anybody also gets in by plain text, so that a running cluster can
# be switched over node by node. At most 30 days ahead; a past date does no harm. Example:
#plain-until: 2025-01-31T18:00:00Z

# Allows addresses other than loopback without tls. There is no encryption and no authentication:
# anyone who reaches the ports can read and change all data. For private networks only.
#insecure: false

# File to which logins, refusals and changes are appended. By default they go to the node's log.
# /dev/stdout is standard output.
# Example:
#audit-log: /var/lib/quoit/audit.log

# Largest number of connections to this node of one user, unless the user has a limit of its own.
# By default seven eighths of max-connections. Example:
#max-user-connections: 1000

# ---- cluster: set these before the first start ---------------------------------------------------

# Peer addresses of the nodes that form a new cluster together, this node's included. Give each of
# them the same list. Not together with join. With neither, the node forms a cluster of its own.
# A node that the list does not name joins the cluster of those in it, if they have one. Example:
#cluster: [10.0.0.1:7401, 10.0.0.2:7401, 10.0.0.3:7401]

# Peer addresses of some nodes of an existing cluster. This node waits there until
# "quoit admin add" gives it data. Example:
#join: [10.0.0.1:7401, 10.0.0.2:7401]

# File with a token of "quoit cert token". It brings the node's name, its certificates (into
# DATA/tls), the peers to join, and the host to listen on. A used token is ignored; a new one for
# the same node replaces its certificates. Example:
#join-token: /etc/quoit/join.token

# Number of nodes that hold each key, 1 to 7.
#replicas: 3

# Rack or site of the node: the replicas of a key go to different zones. By default none. Example:
#zone: rack1

# Share of the data that this node holds, relative to the other nodes.
#weight: 1

# ---- resources -----------------------------------------------------------------------------------

# Number of threads that serve requests. By default one less than the processors that the process
# may use. Example:
#workers: 4

# Memory that the node sizes its buffers by; not a hard limit. By default all that the machine or
# the control group allows. Example:
#memory: 4GiB

# Directory of the write-ahead log, to put the log on a device of its own. By default the log is in
# the data directory. The systemd unit must be allowed to write there: see quoitd(8). Example:
#log-dir: /srv/quoit-log

# Largest size of the data file. Puts are refused when it is 85 % full. It costs address space, not
# memory, and may be raised at any start.
#map-size: 64GiB

# Least time for which a deleted or expired record stays on disk (on a full node only seconds). It
# is then removed once all replicas agree. Use the same value on all nodes.
#purge-age: 10m

# Time for which the outcome of a transaction can be asked for, and between two searches for
# unfinished transactions. Use the same value on all nodes.
#outcome-age: 10m

# Time for which this node's clock must run without a jump, and agree with the other nodes, before
# it lets expired records be removed from disk. A wrong clock would remove live ones.
#clock-trust: 1h

# Time between two looks at the partitions of buckets, after which the cluster may split, merge,
# move, open or drop some. A partition is split after 6 looks that find it busy, and merged after 60
# that find it small. Use the same value on all nodes.
#steward-every: 10s

# Bytes per second at which stored records are read again and checked: 4KiB or more, or 0 for never.
# By default all records in a day, at no more than 1MiB per second. Example:
#scrub-rate: 10MiB

# ---- messages on standard error ------------------------------------------------------------------

# A request that takes this node so long is logged, and listed by `quoit admin slow`: 10ms or more,
# or off.
#slow-request: 100ms

# Least severity that is logged: error, warn, info or debug.
#log-level: info

# Format of a line: logfmt, or json for one object per line.
#log-format: logfmt

# ---- limits that rarely need a change ------------------------------------------------------------

# Time after which an idle client connection is closed.
#idle-timeout: 10m

# Time within which a message must arrive whole once it has begun, plus one second per MiB.
#frame-timeout: 10s

# Time after which a connection is closed that reads nothing of its pending replies.
#stall-timeout: 10s

# Time that requests in flight get to finish when the node stops. Keep it well below TimeoutStopSec
# of the systemd unit.
#stop-timeout: 5s

# Time without a majority of the voters after which this node refuses administrators, because it
# may not know of a dismissal.
#cut-off-time: 1m

# Largest number of client connections. Clients never get more than half of the file descriptors.
#max-connections: 16384
