name: Set up the tests
description: Installs what the scripts in .ci need, in a privileged Debian container.
runs:
  using: composite
  steps:
    - uses: actions/setup-node@v5
      with: { node-version: 26 }
    - uses: mamba-org/setup-micromamba@v2
      with: { init-shell: none }
    - shell: bash
      run: |
        apt-get update -qq
        apt-get install -qq -y jq python3-venv
        git config --system --add safe.directory '*'
        # Tests run as an ordinary user, who needs user namespaces and a readable terraform.
        sysctl --ignore --write kernel.apparmor_restrict_unprivileged_userns=0
        install "$(SIGNALBOX_TEST_TOOLSET=core .ci/tools/install-real-tools)/terraform-1.11/bin/terraform" /usr/local/bin
