#!/bin/sh
# boto3 and the AWS CLI against klammd; KLAMMD names another program than build/debug/klammd. Without arguments
# the klamm command, what is read back of what was written, Terraform's calls,
# EC2, secrets, certificate authorities, IAM and what klamm adds of Kafka too.
set -eu
cd "$(dirname "$0")/../../.."
python=$(tests/integration/venv.sh)
klammd=${KLAMMD:-build/${MODE:-debug}/klammd}
failed=0
if [ $# = 0 ]; then
    "$python" tests/integration/rest/cli_test.py "$klammd" "$(dirname "$klammd")/klamm" || failed=1
    "$python" tests/integration/rest/serverless_test.py "$klammd" "$(dirname "$klammd")/klamm" || failed=1
    "$python" tests/integration/rest/versions_test.py "$klammd" "$(dirname "$klammd")/klamm" || failed=1
    for of in roundtrip terraform ec2 firewall secrets pca iam permissions conditions sts secret_access scram_secrets \
        security_properties encryption delivery audit kafka defaults operations_page alarms \
        metric_history cloudwatch_logs s3_logs metric_intake vpcs unsupported replicator; do
        "$python" "tests/integration/rest/${of}_test.py" "$klammd" || failed=1
    done
fi
"$python" tests/integration/rest/rest_test.py "$klammd" "$(dirname "$python")/aws" "$@" || failed=1
exit $failed
