# shellcheck shell=bash
# Shared by the scripts of the image.

# Not server.properties, because users mount their own files under that name.
config=/opt/kafka/config/generated.properties

warn() { echo "klamm-broker: $*" >&2; }
fail() { warn "$@" && exit 1; }

# Prints the last value of a property. The name is a regular expression.
read_property() { # NAME [FILE]
    sed -nE "s/^(\xef\xbb\xbf)?\s*$1(\s*[=:]|\s)\s*(.*\S)\s*$/\3/p" "${2:-$config}" | tail -n 1
}

# Prints nothing if the first log directory is not formatted.
read_stored_cluster_id() {
    local directories
    directories=$(read_property 'log\.dirs')
    [[ $directories ]] || directories=$(read_property 'log\.dir')
    local meta=${directories%%,*}/meta.properties
    [[ ! -r $meta ]] || read_property 'cluster\.id' "$meta"
}
