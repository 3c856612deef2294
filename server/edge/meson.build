# The only folder of the server with libuv, threads, sockets, files and a clock.
yaml_dep = dependency('yaml-0.1')
# It speaks HTTPS through GnuTLS, to which monitor/https.c gives the certificates.
microhttpd_dep = [dependency('libmicrohttpd'), dependency('gnutls')]

subdir('monitor/page')
page_table = custom_target(input: page_files, output: 'page_files.c',
  command: [python, '-B', files('monitor/embed.py'), '@OUTPUT@', '@INPUT@'])

edge_lib = static_library('edge', [
  'accept_loss.c', 'recover.c', 'start.c',
  'control/access_orders.c', 'control/admin.c', 'control/answers.c', 'control/answers_send.c',
  'control/activity.c',
  'control/bucket_log.c', 'control/caller.c', 'control/change_audit.c', 'control/control.c',
  'control/control_die.c', 'control/control_hello.c', 'control/control_links.c',
  'control/control_workers.c', 'control/cut_off_driver.c', 'control/dispatch.c',
  'control/form_driver.c', 'control/form_driver_join.c', 'control/form_driver_list.c',
  'control/form_driver_look.c', 'control/form_driver_proof.c', 'control/full_nodes.c',
  'control/levels.c', 'control/levels_survey.c', 'control/load.c', 'control/membership_driver.c',
  'control/holdings.c', 'control/lineage_driver.c', 'control/maps.c', 'control/sizes.c',
  'control/limit_list.c',
  'control/slot_loads.c',
  'control/index_list.c', 'control/index_shares.c', 'monitor/metrics_indexes.c',
  'control/pauses.c', 'control/planner.c', 'control/rebalancer_driver.c',
  'control/register_driver.c', 'control/ring_keeper.c', 'control/ring_shelf.c',
  'control/slow_log.c',
  'control/ring_transfer.c', 'control/scrub.c', 'control/status.c', 'control/tls_watch.c',
  'control/mark.c', 'control/traffic.c',
  'front/cursor_seal.c', 'front/door.c', 'front/door_admit.c', 'front/door_login.c',
  'front/door_limits.c', 'process/gates.c', 'control/rate_driver.c',
  'loop/conn.c', 'loop/conn_gap.c', 'loop/conn_large.c', 'loop/conn_life.c', 'loop/conn_shake.c',
  'loop/conn_tls.c', 'loop/frame_room.c', 'loop/listener.c', 'loop/loop.c', 'loop/loop_resolve.c',
  'loop/mailbox.c', 'loop/shaker.c', 'loop/turnstile.c',
  'monitor/guard.c', 'monitor/http.c', 'monitor/https.c', 'monitor/metrics.c', 'monitor/porch.c',
  'monitor/metrics_buckets.c', 'monitor/page.c', 'monitor/page_json.c', 'monitor/prometheus.c',
  page_table,
  'process/access_shelf.c', 'process/anchor.c', 'process/certificate.c', 'process/cgroup.c',
  'process/config.c', 'process/config_check.c', 'process/config_file.c', 'process/config_option.c',
  'process/config_value.c',
  'process/directory.c', 'process/disk.c', 'process/joining_plan.c', 'process/joining_run.c',
  'process/log.c', 'process/log_json.c', 'process/machine.c', 'process/owner.c', 'process/seats.c',
  'process/slow_shelf.c', 'process/user_expiry.c',
  'process/signals.c', 'process/sockaddr.c',
  'security/audit.c', 'security/audit_file.c', 'security/audit_quota.c', 'security/guesses.c',
  'security/passwords.c',
  'worker/client.c', 'worker/counts.c', 'worker/dones.c', 'worker/link.c', 'worker/link_guard.c',
  'worker/meter.c', 'worker/parked.c', 'worker/peers.c', 'worker/question.c', 'worker/tour.c',
  'worker/slow_note.c', 'worker/worker_effects.c', 'worker/worker_loop.c',
  'worker/stock.c', 'worker/client_frames.c',
  'worker/census_taker.c', 'control/quotas.c', 'control/uses.c', 'front/door_quota.c',
  'monitor/metrics_limits.c',
  ],
  dependencies: [core_dep, storage_dep, uv_dep, yaml_dep, json_dep, microhttpd_dep,
    zstd_dep, tls_dep, threads_dep],
  include_directories: root_inc)
edge_dep = declare_dependency(link_with: edge_lib,
  dependencies: [core_dep, storage_dep, uv_dep, yaml_dep, json_dep, microhttpd_dep,
    zstd_dep, tls_dep, threads_dep])
