name: Run a script of .ci as root
description: The scripts need root to install packages, and to start daemons and network namespaces. An unexpected skip fails them.

inputs:
  script:
    description: the script to run
    required: true
  argument:
    description: its argument, if any
  artifact:
    description: the name under which artifacts and saved plans are uploaded if it fails
    required: true

runs:
  using: composite
  steps:
    - uses: actions/setup-go@v6
      with:
        go-version: "1.26"
        cache: false # root has its own caches
    - uses: mamba-org/setup-micromamba@v3 # for the servers that Ubuntu lacks
      with:
        init-shell: none
    - name: Let the other users that tests switch to make namespaces and read the checkout
      shell: bash
      run: |
        sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
        chmod o+x "$HOME"
        sudo git config --system --add safe.directory "$GITHUB_WORKSPACE"
    - shell: bash
      env:
        SCRIPT: ${{ inputs.script }}
        ARGUMENT: ${{ inputs.argument }}
      run: sudo --set-home env "PATH=$PATH" "$SCRIPT" -strict ${ARGUMENT:+"$ARGUMENT"}
    - name: Collect artifacts and saved plans
      if: failure()
      shell: bash
      run: |
        out=$RUNNER_TEMP/failure
        mkdir "$out"
        sudo git ls-files -z --others -- '*testdata/dist/*' | sudo xargs -0r cp --parents -t "$out"
        if sudo test -d /root/.cache/dist/artifacts; then sudo cp -r /root/.cache/dist/artifacts "$out"; fi
        sudo find /tmp -maxdepth 1 -name 'artifacts-*' -exec cp -r -t "$out" {} +
        sudo chown -R "$USER" "$out"
    - uses: actions/upload-artifact@v6
      if: failure()
      with:
        name: ${{ inputs.artifact }}
        path: ${{ runner.temp }}/failure
        if-no-files-found: ignore
