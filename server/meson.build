subdir('base')
subdir('core')
subdir('edge')
quoitd = executable('quoitd', 'main.c', dependencies: edge_dep, include_directories: root_inc,
  install: true)

# Not into /etc: installing again would overwrite the operator's file.
sample_config = files('quoit.yaml')
install_data(sample_config, install_dir: get_option('datadir') / 'quoit')
