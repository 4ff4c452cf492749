# Not the apt module: it needs python3-apt, which it fetches from a mirror, and it installs a file
# without waiting for dpkg's lock.
- name: Compare the installed version with the package's
  ansible.builtin.shell: >-
    test "$(dpkg-query --show --showformat '${db:Status-Status} ${Version}' quoin)"
    = "installed $(dpkg-deb --field /var/lib/quoin-ansible/quoin.deb Version)"
  check_mode: false
  register: quoin_deb
  failed_when: false
  changed_when: quoin_deb.rc != 0

- name: Run apt
  when: quoin_deb is changed and not ansible_check_mode
  environment:
    DEBIAN_FRONTEND: noninteractive
    # For `busy`.
    LC_ALL: C
  vars:
    install: >-
      apt-get install --yes --no-install-recommends --no-remove --allow-change-held-packages
      -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold
      /var/lib/quoin-ansible/quoin.deb
    # apt's own DPkg::Lock::Timeout does not cover the locks of the lists and the downloads.
    busy: Could not get lock
    attempts: "{{ quoin_lock_timeout | int // 5 + 1 }}"
  block:
    # This needs no mirror if they are installed.
    - name: Download the package's dependencies
      ansible.builtin.command: "{{ install }} --download-only"
      register: quoin_download
      until: busy not in quoin_download.stderr
      retries: "{{ attempts }}"
      delay: 5
      failed_when: busy in quoin_download.stderr
      changed_when: false

    # One broken source must not stop the installation, which fails by itself if it needs that one.
    - name: Update the package lists, which are empty or stale
      ansible.builtin.command: apt-get update
      when: quoin_download.rc != 0
      register: quoin_update
      until: busy not in quoin_update.stderr
      retries: "{{ attempts }}"
      delay: 5
      failed_when: busy in quoin_update.stderr

    - name: Install the package with apt
      ansible.builtin.command: "{{ install }}"
      register: quoin_install
      until: busy not in quoin_install.stderr
      retries: "{{ attempts }}"
      delay: 5
