# The package's folder in the build directory.
python_native = shared_module('_native', native_sources, name_prefix: '', name_suffix: 'abi3.so',
  dependencies: [python_link, threads_dep, python_dep.partial_dependency(compile_args: true)],
  install_rpath: python_rpath, kwargs: python_install)
python_package = [python_native]
foreach name : [
  '__init__.py',
  '_activity.py',
  '_arguments.py',
  '_base.py',
  '_blocking_bucket.py',
  '_blocking_client.py',
  '_blocking_iterators.py',
  '_cache.py',
  '_codecs.py',
  '_errors.py',
  '_events.py',
  '_execute.py',
  '_fixture.py',
  '_handle.py',
  '_indexes.py',
  '_limits.py',
  '_lease.py',
  '_loop.py',
  '_native.pyi',
  '_patch.py',
  '_periods.py',
  '_pool.py',
  '_query.py',
  '_results.py',
  '_scan.py',
  '_tenants.py',
  '_trace.py',
  '_txn.py',
  '_types.py',
  '_watch.py',
  'aio.py',
  'dbapi.py',
  'py.typed',
  'testing.py',
]
  python_package += fs.copyfile(name, kwargs: python_install)
endforeach
alias_target('python', python_package)
