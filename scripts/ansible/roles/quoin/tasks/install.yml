- name: Create the role's directories
  ansible.builtin.file:
    path: /var/lib/quoin-ansible/secret
    state: directory
    mode: "0700"

- name: Copy the package
  ansible.builtin.copy:
    src: "{{ quoin_package }}"
    dest: /var/lib/quoin-ansible/quoin{{ quoin_package | splitext | last }}
    mode: "0644"
  diff: false
  register: quoin_package_file

# On an upgrade, the package restarts the node in its turn.
- name: Install the Debian package
  ansible.builtin.import_tasks: deb.yml
  when: quoin_package.endswith('.deb') and not (ansible_check_mode and quoin_package_file is changed)

- name: Install the RPM
  ansible.builtin.dnf:
    name: /var/lib/quoin-ansible/quoin.rpm
    # The package is not signed.
    disable_gpg_check: true
    lock_timeout: "{{ quoin_lock_timeout }}"
  when: quoin_package.endswith('.rpm') and not (ansible_check_mode and quoin_package_file is changed)
  register: quoin_rpm

- name: Note whether the package has changed
  ansible.builtin.set_fact:
    quoin_installation:
      changed: "{{ quoin_package_file is changed or quoin_deb is changed or quoin_rpm is changed }}"

- name: Copy the secret
  ansible.builtin.copy:
    src: "{{ quoin_secret }}/{{ item }}"
    dest: /var/lib/quoin-ansible/secret/{{ item }}
    mode: "0600"
  loop: [tls.crt, tls.key, root-password]
  # Only a diff would show the contents. no_log would also hide the name of a missing file.
  diff: false
  register: quoin_secret_files
