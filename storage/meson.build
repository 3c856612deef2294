# storage_pure: what the core may use (merge.h), and the formats. storage: the engines.
storage_pure_lib = static_library('storage_pure', [
  'chunk_summary.c', 'purge_rule.c', 'merge.c', 'record.c', 'scrub_fold.c', 'store_check.c',
  'record_counts.c', 'zone.c',
  'local_index.c', 'index_definitions.c',
  'disk/proc_maps.c', 'disk/headroom.c',
  'memtable.c', 'runs/block.c', 'runs/bloom.c', 'engine/digest_cache.c', 'engine/pace.c',
  'engine/pass_place.c',
  'log/log_group.c', 'log/log_record.c', 'log/log_room.c'],
  dependencies: [proto_dep, isal_dep, xxhash_dep], include_directories: root_inc)
storage_pure_dep = declare_dependency(link_with: storage_pure_lib,
  dependencies: [proto_dep, isal_dep, xxhash_dep])

storage_sources = files(
  'range_fold.c', 'scan_page.c', 'scan_span.c',
  'disk/fault_guard.c', 'disk/fs_kind.c', 'disk/space.c', 'disk/store_dir.c', 'disk/suspect.c',
  'engine/chunk_writer.c', 'engine/store_log_estimate.c', 'engine/store_log_range_stats.c',
  'engine/store_log_schedule.c',
  'engine/reader_pool.c', 'engine/store_log.c', 'engine/store_log_apply.c',
  'engine/store_log_cold.c', 'engine/store_log_facts.c', 'engine/store_log_load.c',
  'engine/store_log_mark.c', 'engine/local_index_writer.c', 'engine/store_log_local_index_build.c',
  'engine/store_log_local_index.c', 'engine/store_log_local_index_scan.c',
  'engine/store_log_purge.c', 'engine/store_log_read.c', 'engine/store_log_recover.c',
  'engine/store_log_scrub.c', 'engine/store_log_slice.c', 'engine/store_log_space.c',
  'engine/store_log_submit.c', 'engine/store_log_read_ahead.c',
  'engine/store_log_table.c', 'engine/store_log_slice_load.c', 'engine/store_log_slice_pass.c',
  'engine/store_log_slice_purge.c', 'engine/store_log_runs.c', 'engine/store_log_gaps.c',
  'engine/store_log_compact.c', 'engine/store_log_erase.c',
  'runs/compaction.c', 'runs/compaction_policy.c', 'runs/dictionary.c', 'runs/layers.c',
  'runs/layers_txn.c', 'runs/layers_walk.c', 'runs/manifest.c', 'runs/record_cache.c',
  'runs/run.c', 'runs/run_buffer.c', 'runs/run_merge.c', 'runs/run_set.c', 'runs/run_writer.c',
  'lmdb/lmdb_file.c', 'lmdb/store_lmdb_erase.c',
  'lmdb/address_cache.c', 'lmdb/store_lmdb_chunks.c', 'lmdb/store_lmdb_freed_pages.c',
  'lmdb/store_lmdb_cold.c', 'lmdb/store_lmdb_probe.c',
  'lmdb/store_lmdb_env.c', 'lmdb/store_lmdb_punch_holes.c', 'lmdb/store_lmdb_page_layout.c',
  'lmdb/store_lmdb_local_index.c', 'lmdb/store_lmdb_external_readers.c',
  'lmdb/store_lmdb_comparator.c', 'lmdb/store_lmdb_purge.c', 'lmdb/store_lmdb_read.c',
  'lmdb/store_lmdb_sift.c', 'lmdb/store_lmdb_txn.c', 'lmdb/store_lmdb_walk.c',
  'log/clean_mark.c', 'log/log.c', 'log/log_direct.c', 'log/log_keeper.c', 'log/log_list.c',
  'log/log_replay.c', 'log/log_segment.c', 'log/log_writer.c',
  'model/store_mem.c', 'model/store_mem_index.c', 'model/store_mem_scan.c')
# Previews of 1.0 call themselves 0.9.90. A node checks the library that it has loaded, too.
if lmdb_dep.version().version_compare('>= 0.9.90')
  warning('quoit is made for LMDB 0.9 and not tested with ' + lmdb_dep.version() +
    ', which cannot open data files of 0.9: see docs/start/install.md')
endif
storage_lib = static_library('storage', storage_sources,
  dependencies: [storage_pure_dep, lmdb_dep, zstd_dep, threads_dep], include_directories: root_inc)
storage_dep = declare_dependency(link_with: storage_lib,
  dependencies: [storage_pure_dep, lmdb_dep, zstd_dep, threads_dep])
