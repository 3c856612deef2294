# The public headers of libquoit.
quoit_header = files('quoit.h')
access_header = files('quoit_access.h')
topic_headers = files(
  'quoit_api/activity.h', 'quoit_api/buckets.h', 'quoit_api/cluster.h', 'quoit_api/codes.h',
  'quoit_api/handle.h', 'quoit_api/indexes.h', 'quoit_api/leases.h', 'quoit_api/login.h',
  'quoit_api/many.h', 'quoit_api/partitions.h', 'quoit_api/requests.h', 'quoit_api/scans.h',
  'quoit_api/select.h', 'quoit_api/spread.h', 'quoit_api/status.h', 'quoit_api/tenants.h',
  'quoit_api/barrier.h', 'quoit_api/compaction.h',
  'quoit_api/execute.h', 'quoit_api/fences.h', 'quoit_api/standby.h',
  'quoit_api/healing.h', 'quoit_api/patches.h',
  'quoit_api/trash.h',
  'quoit_api/transactions.h', 'quoit_api/users.h', 'quoit_api/watch.h')
install_headers(quoit_header, access_header)
install_headers(topic_headers, subdir: 'quoit_api')

# Programs outside the tree get the version from quoit.h; it must be the project's.
version_parts = meson.project_version().split('.')
foreach macro : ['QUOIT_VERSION "@0@"'.format(meson.project_version()),
    'QUOIT_VERSION_MAJOR ' + version_parts[0], 'QUOIT_VERSION_MINOR ' + version_parts[1],
    'QUOIT_VERSION_PATCH ' + version_parts[2]]
  assert(fs.read('quoit.h').contains('#define ' + macro + '\n'),
    'proto/api/quoit.h must say: #define ' + macro)
endforeach
