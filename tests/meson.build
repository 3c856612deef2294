cmocka_dep = dependency('cmocka', required: false)
if cmocka_dep.found()
  # A plain `ninja` builds nothing of this folder: `meson test` builds what it runs, and
  # `ninja tests` builds all. Meson before 1.7 adds each target that a test names to the plain
  # build, unless the test names one output of a custom target. So a test names a symbolic link to
  # its program, custom_target(input: PROGRAM, kwargs: as_link)[0], and `env` starts that.
  for_tests = {'build_by_default': false, 'include_directories': root_inc}
  as_link = {'output': '@PLAINNAME@.link', 'command': ['ln', '-sf', '@PLAINNAME@', '@OUTPUT@']}
  env_exe = find_program('env')
  # gold links a test of the core in less than half the time of ld.
  cmocka_dep = declare_dependency(dependencies: cmocka_dep,
    link_args: cc.get_supported_link_arguments('-fuse-ld=gold'))
  test_targets = []
  subdir('unit')
  foreach d : ['model', 'sim', 'fuzz', 'e2e', 'bench', 'browser']
    if fs.exists(d / 'meson.build')
      subdir(d)
    endif
  endforeach
  alias_target('tests', test_targets)
endif
