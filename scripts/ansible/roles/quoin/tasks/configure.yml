- name: Set up the node
  vars:
    settings: >-
      {%- set words = [] -%}
      {%- for key, value in quoin_settings.items() -%}
      {%- set text = value | join(',') if value is sequence and value is not string else value -%}
      {%- set _ = words.extend(['--set', key ~ '=' ~ text]) -%}
      {%- endfor -%}
      {{ words }}
  ansible.builtin.command:
    argv: >-
      {{ (['kvctl', 'setup', '--output', 'json', '--founders', quoin_founders | join(','),
           '--secret', '/var/lib/quoin-ansible/secret']
          + (['--host', quoin_address] if quoin_address else [])
          + (['--node', quoin_node_id] if quoin_node_id else [])
          + (['--backup', quoin_backup] if quoin_backup else [])
          + (['--reset'] if quoin_reset | bool and not ansible_check_mode else [])
          + (['--dry-run'] if ansible_check_mode else [])
          + quoin_options + settings) | map('string') | list }}
  check_mode: false
  register: quoin_setup
  failed_when: quoin_setup.rc not in ([0, 3] if ansible_check_mode else [0])
  changed_when: quoin_setup.stdout | default('') | length > 0 and (quoin_setup.stdout | from_json).changed

- name: List the node's changes
  ansible.builtin.debug:
    msg: "{{ (quoin_setup.stdout | from_json).changes }}"
  when: quoin_setup is changed

- name: Configure the cluster
  vars:
    # With `serial` or `--limit`, the other founders may not run yet.
    last: "{{ hostvars[ansible_play_batch | last].quoin_setup.stdout | default('{}') | from_json }}"
  when: last.node is defined and last.waiting_for is undefined and not (ansible_check_mode and last.changed)
  block:
    - name: Read the status
      ansible.builtin.command: kvctl status --output json --timeout 60s
      check_mode: false
      register: quoin_status
      changed_when: false

    - name: Do a restart that an upgrade has left pending
      ansible.builtin.command: kvctl node turn -- systemctl restart quoin-kvnode quoin-vipguard
      when: >-
        (quoin_status.stdout | from_json).health.problems
        | selectattr('code', 'eq', 'restart_pending')
        | selectattr('node', 'eq', (quoin_setup.stdout | from_json).node) | list | length > 0

    - name: Raise the feature level
      ansible.builtin.command: kvctl cluster upgrade
      vars:
        status: "{{ quoin_status.stdout | from_json }}"
      when: quoin_raise_level | bool and status.level < status.newest_level
      run_once: true

    - name: Apply the site file
      ansible.builtin.command:
        argv: >-
          {{ ['kvctl', 'apply', '-', '--output', 'json', '--timeout', '60s']
             + (['--prune'] if quoin_site_prune | bool else [])
             + (['--dry-run'] if ansible_check_mode else []) }}
        stdin: "{{ lookup('ansible.builtin.file', quoin_site) }}"
      when: quoin_site | default('', true) | length > 0
      check_mode: false
      run_once: true
      register: quoin_apply
      failed_when: quoin_apply.rc not in ([0, 3] if ansible_check_mode else [0])
      changed_when: quoin_apply.stdout | default('') | length > 0 and (quoin_apply.stdout | from_json).changed

    - name: List the site's changes
      ansible.builtin.debug:
        msg: "{{ (quoin_apply.stdout | from_json).changes }}"
      when: quoin_apply is changed
      run_once: true
