# console_join.awk -v main=MAIN.js FILE...: the web console's modules as one, so that a browser loads one file.
# Each becomes a function that gives back what it exports, in the order in which they need each other.
#
# Taken are `import { a, b as c } from "./x.js";` and `import * as x from "./x.js";`, one a line, and `export`
# before a const, a function or a class. All else is refused, as is a module that needs itself by way of others,
# or that none needs.

function fail(file, text) {
    printf "%s: %s\n", file, text >"/dev/stderr"
    failed = 1
    exit 1
}

# "screens/a.js", "../b.js" -> "b.js"
function resolve(from, to) {
    sub(/[^\/]*$/, "", from)
    sub(/^\.\//, "", to)
    while (sub(/^\.\.\//, "", to)) sub(/[^\/]*\/$/, "", from)
    return from to
}

function name_of(file) {
    sub(/^console\//, "", file)
    sub(/\.js$/, "", file)
    gsub(/[^A-Za-z0-9]/, "_", file)
    return "$" file
}

function import(line,    parts, names, from) {
    if (line !~ /^import (\{[^{}]*\}|\* as [A-Za-z0-9_]+) from "\.[^"]*\.js";$/)
        fail(FILENAME, "unsupported import syntax: " line)
    split(line, parts, "\"")
    from = resolve(FILENAME, parts[2])
    needs[FILENAME] = needs[FILENAME] from "\n"
    names = line
    sub(/^import /, "", names)
    sub(/ from "[^"]*";$/, "", names)
    sub(/^\* as /, "", names)
    gsub(/ as /, ": ", names)
    return "const " names " = " name_of(from) ";"
}

function export(line,    name) {
    if (line !~ /^export (async function|function|class|const) [A-Za-z0-9_]+/)
        fail(FILENAME, "unsupported export syntax: " line)
    sub(/^export /, "", line)
    name = line
    sub(/^(async function|function|class|const) /, "", name)
    sub(/[^A-Za-z0-9_].*$/, "", name)
    exports[FILENAME] = exports[FILENAME] (exports[FILENAME] ? ", " : "") name
    return line
}

function put(file, who,    list, n, i) {
    if (state[file] == "done") return
    if (state[file] == "open") fail(file, "circular import through " who)
    if (!(file in text)) fail(who, "imports " file ", which does not exist")
    state[file] = "open"
    n = split(needs[file], list, "\n")
    for (i = 1; i < n; i++) put(list[i], file)
    state[file] = "done"
    printf "const %s = (() => {\n%sreturn { %s };\n})();\n", name_of(file), text[file], exports[file]
}

FILENAME !~ /\.js$/ { next }
/^import / { $0 = import($0) }
/^export / { $0 = export($0) }
{ text[FILENAME] = text[FILENAME] $0 "\n" }

END {
    if (failed) exit 1
    put(main, "the beginning")
    for (file in text)
        if (state[file] != "done") fail(file, "not imported by any module")
}
