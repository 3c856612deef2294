# By hand: what these print depends on the machine, so they are not tests.
executable('store_bench', 'store_bench.c', dependencies: storage_dep, include_directories: root_inc)
executable('memtable_bench', 'memtable_bench.c', dependencies: storage_pure_dep,
  include_directories: root_inc)
executable('log_bench', 'log_bench.c', dependencies: storage_dep, include_directories: root_inc)
executable('claim_bench', 'claim_bench.c', dependencies: core_dep, include_directories: root_inc)
executable('many_bench', 'many_bench.c', dependencies: client_dep)
# Beside etcd; scripts/setup bench installs it.
nghttp2_dep = dependency('libnghttp2', required: false)
if nghttp2_dep.found()
  executable('etcd_bench', 'etcd_bench.c', dependencies: nghttp2_dep)
endif
