- name: Check the variables
  ansible.builtin.assert:
    that:
      - quoin_package is defined and quoin_secret is defined and quoin_founders is defined
      - quoin_founders is not string and quoin_options is not string
      - not (quoin_settings.values() | select('mapping') | list or none in quoin_settings.values())
      - not quoin_site or lookup('ansible.builtin.file', quoin_site) is string
    fail_msg: >-
      Set quoin_package, quoin_secret and quoin_founders. The founders and options are lists.
      The settings have dotted keys and values, as in {history.keep: 48h}.
    quiet: true

- name: Install
  ansible.builtin.import_tasks: install.yml

- name: Configure
  # In check mode, the commands need the files that the tasks above would have installed.
  when: not (ansible_check_mode and (quoin_installation is changed or quoin_secret_files is changed))
  environment:
    # Root's saved context may name another cluster.
    HOME: /nonexistent
    XDG_CONFIG_HOME: /nonexistent
  ansible.builtin.import_tasks: configure.yml
