#!/bin/sh
# The Terraform provider's acceptance tests: Terraform itself against `klamm dev`. Needs `terraform` 1.14 or newer on
# PATH, or micromamba, which fetches it. Closes with `N passed, N failed`. checks.sh checks the provider's source.
#
#   tests/terraform/run.sh [TEST]      a name of acceptance tests, or a part of one
set -eu
cd "$(dirname "$0")/../.."
newest() { # whether terraform is there and knows actions
    have=$(terraform version 2>/dev/null | sed -n 's/^Terraform v//p')
    [ -n "$have" ] && [ "$(printf '%s\n' 1.14.0 "$have" | sort -V | head -n 1)" = 1.14.0 ]
}
export CHECKPOINT_DISABLE=1
PATH=$PWD/build/terraform-cli/bin:$PATH
newest || micromamba create -y -q -p "$PWD/build/terraform-cli" --override-channels -c conda-forge terraform=1.15.5 >/dev/null || {
    echo "FAIL  Terraform 1.14 or newer is not on PATH, and micromamba did not install it."
    echo "Install Terraform (https://developer.hashicorp.com/terraform/install) or micromamba (https://mamba.readthedocs.io)."
    echo "0 passed, 1 failed"
    exit 1
}
export CGO_ENABLED=0 GOFLAGS="${GOFLAGS:-} -trimpath"
scripts/provider.sh build
cd terraform
if ../scripts/go.sh test -count=1 -timeout 20m ${1:+-v -run "$1"} ./acceptance; then
    echo "1 passed, 0 failed"
else
    echo "FAIL  acceptance"
    echo "0 passed, 1 failed"
    exit 1
fi
