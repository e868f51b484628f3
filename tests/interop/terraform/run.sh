#!/bin/sh
# Terraform and OpenTofu with the real hashicorp/aws provider against klammd. After each apply or import, the plan must
# be empty. Closes with `N passed, N failed`.
#
#   tests/interop/terraform/run.sh [PROGRAM...]  apply, authority, failover, monitoring, own_vpc, replicator, secured, storage
#
# KLAMM_BUILD chooses klamm's programs (default build/debug), and KLAMM_TERRAFORM the tools (default "terraform tofu").
# micromamba installs both tools and the provider from conda-forge, 1.5 GB in all.
set -eu
cd "$(dirname "$0")/../../.."
packages="terraform=1.15.5 opentofu=1.11.5 terraform-provider-aws=6.46.0"
prefix=$PWD/build/terraform-aws
klammd=${KLAMM_BUILD:-$PWD/build/debug}/klammd
[ $# != 0 ] || set -- apply authority failover monitoring own_vpc replicator secured storage

fail_setup() { # MESSAGE
    printf 'FAIL  setup\n%s\n0 passed, 1 failed\n' "$1"
    exit 1
}

[ -x "$klammd" ] || fail_setup "$klammd does not exist. Run 'make programs'."
if [ "$(cat "$prefix/made-from" 2>/dev/null)" != "$packages" ] || [ ! -x "$prefix/bin/terraform" ]; then
    command -v micromamba >/dev/null || fail_setup "micromamba is not on PATH. It is needed to install $packages.
See https://mamba.readthedocs.io/en/latest/installation/micromamba-installation.html"
    rm -rf "$prefix"
    # shellcheck disable=SC2086 # one argument per package
    micromamba create -y -q -p "$prefix" --override-channels -c conda-forge $packages >/dev/null ||
        fail_setup "micromamba could not install $packages from conda-forge."
    echo "$packages" >"$prefix/made-from"
fi
python=$(tests/integration/venv.sh) || fail_setup "The Python environment could not be created."
export PATH="$prefix/bin:$PATH" PYTHONDONTWRITEBYTECODE=1 CHECKPOINT_DISABLE=1 AWS_EC2_METADATA_DISABLED=true

passed=0
failed=0
for tool in ${KLAMM_TERRAFORM:-terraform tofu}; do
    for program; do
        if KLAMM_TERRAFORM=$tool "$python" "tests/interop/terraform/$program.py" "$klammd" "$prefix/plugins"; then
            echo "ok    $program with $tool"
            passed=$((passed + 1))
        else
            echo "FAIL  $program with $tool"
            failed=$((failed + 1))
        fi
    done
done
echo "$passed passed, $failed failed"
[ $failed = 0 ]
