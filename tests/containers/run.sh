#!/bin/sh
# Tests the container images. Each file runs in its own sandbox (sandbox.sh), which has no network.
#
#   tests/containers/run.sh                 builds the images with `make images`, and runs every *_test.py
#   tests/containers/run.sh FILE [TEST...]  builds them from the programs of $KLAMM_BUILD, which is quicker
set -eu
cd "$(dirname "$0")"
python=$(../integration/venv.sh)
export PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=../integration
PATH=$(../lib/conda_tools.sh docker-compose=5.5.1):$PATH

fetch_testcontainers() {
    directory=$(cd ../.. && pwd)/build/testcontainers
    ../integration/venv.sh "$PWD/testcontainers-requirements.txt" "$directory/venv" >/dev/null
    cmp -s testcontainers-java/pom.xml "$directory/jars/pom.xml" && return
    rm -rf "$directory/jars"
    mvn -B -q -f testcontainers-java/pom.xml -DoutputDirectory="$directory/jars" \
        org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy-dependencies
    cp testcontainers-java/pom.xml "$directory/jars"
}

# Installing the package would start a daemon on the machine.
unpack_docker() {
    directory=../../build/tools/docker-debian
    [ ! -d $directory ] || return 0
    download=$(mktemp -d $directory-XXXXXX)
    (cd "$download" && apt-get download -qq docker.io && dpkg -x docker.io_*.deb root)
    mv -T "$download/root" $directory
    rm -r "$download"
}

case ${1:-} in "" | *page_commands.py) unpack_docker ;; esac
case ${1:-} in "" | *testcontainers_test.py) fetch_testcontainers ;; esac
if [ $# -gt 0 ]; then
    ./images.sh
    exec ./sandbox.sh "$python" "$@"
fi
./images.sh --compile
status=0
for file in *_test.py; do
    ./sandbox.sh "$python" "$file" || status=1
done
./sandbox.sh "$python" page_commands.py README.md || status=1
exit $status
