project('quoit', 'c',
  version: '0.5.0',
  license: 'Apache-2.0',
  meson_version: '>= 1.0.0',
  default_options: [
    'c_std=gnu11',
    'buildtype=debugoptimized',
    'warning_level=3',
    'b_ndebug=false',  # asserts stay in release builds
    'b_lundef=true',
  ])

cc = meson.get_compiler('c')
fs = import('fs')
add_project_arguments(
  '-D_GNU_SOURCE',
  # For files that do not include quoit.h. proto/api/meson.build checks that the two agree.
  '-DQUOIT_VERSION="@0@"'.format(meson.project_version()),
  '-fvisibility=hidden',
  '-fno-strict-aliasing',
  language: 'c')
add_project_arguments(cc.get_supported_arguments(
  '-Wconversion', '-Wshadow', '-Wstrict-prototypes', '-Wmissing-prototypes', '-Wvla',
  '-Wundef', '-Wwrite-strings', '-Wformat=2', '-Wimplicit-fallthrough',
  '-Wno-unused-parameter', '-Wno-missing-field-initializers', '-Wno-pedantic',
  '-Wno-sign-conversion'),
  language: 'c')

# Folders are layers; includes read "layer/file.h", and arrows point down only
# (tests/unit/test_arrows.py).
root_inc = include_directories('.')

# pip builds only the Python package, which then brings its libraries along: client/python/backend.
for_wheel = meson.get_external_property('wheel', false)

threads_dep = dependency('threads')
uv_dep = dependency(for_wheel ? 'libuv-static' : 'libuv', version: '>= 1.44')
murmur_dep = dependency('libmurmurhash', static: for_wheel)
pbc_dep = dependency('libprotobuf-c', version: '>= 1.4.1', static: for_wheel)
openssl_dep = dependency('openssl', version: '>= 3.0')
# Only its header: client/sql/sqlite.c loads the library when a statement needs it.
sqlite_dep = [dependency('sqlite3', version: '>= 3.40').partial_dependency(compile_args: true),
  dependency('dl')]

tsan_sources = get_option('b_sanitize') == 'thread' ? files('tests/e2e/common/tsan_close.c') : []

subdir('proto')
if for_wheel
  subdir('client')
  subdir('client/python')
  subdir_done()
endif

lmdb_dep = dependency('lmdb')
isal_dep = dependency('libisal')
xxhash_dep = dependency('libxxhash')
yaml_dep = dependency('yaml-0.1')
# server/core/redis/lua_layout.h describes this version.
lua_dep = dependency('lua5.1', 'lua-5.1', version: '== 5.1.5', required: get_option('lua'),
  include_type: 'system')
zstd_dep = dependency('libzstd', version: '>= 1.4')

subdir('proto/json')  # the Python package does not need it, nor jansson
subdir('storage')
subdir('server')
subdir('client')
subdir('client/python')
subdir('scripts/monitoring')
# scripts/package builds a copy of the tree without tests.
if fs.exists('tests/meson.build')
  subdir('tests')
endif
