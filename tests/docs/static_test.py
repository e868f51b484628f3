"""Checks of the documentation that run no program: links, the index, sizes, paths in sources, and test markers."""
import posixpath
import re
import sys
from pathlib import Path
from urllib.parse import unquote

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration"))

import pages
from commands_test import LOCAL_PAGES, MACHINE_PAGES
from guides_test import GUIDES
from harness import run

INDEX = "docs/README.md"
# Not preceded by a path, so that URLs and terraform/docs do not match.
DOCS_PATH = re.compile(r"(?<![\w/.-])(?:\.\./)*(docs/[\w./-]*[\w/])(#[\w-]+)?")
# tests/containers/service_test.py runs the commands of the last one.
TESTED_PAGES = [*LOCAL_PAGES, *MACHINE_PAGES, "docs/getting-started/container.md"]
PAGES_MAX, WORDS_MAX, GUIDE_LINES_MAX = 70, 70_000, 150
GENERATED = re.compile(r"<!-- generated: .*?<!-- end generated -->", re.S)
# A word of seven or eight hexadecimal digits, with both a letter and a digit, is taken for a commit.
HISTORY = re.compile(r"(?<![\w+./:-])(?=[a-f]*\d)(?=\d*[a-f])[0-9a-f]{7,8}(?![\w/-])"
                     r"|(?i:(earlier|previous)\s+releases)")
FILES = {name: (pages.ROOT / name).read_text(errors="replace") for name in pages.tracked_files()}


def assert_none(problems: list[str]) -> None:
    assert not problems, "\n" + "\n".join(problems)


def check_target(files: dict[str, str], path: str, anchor: str) -> str | None:
    """Returns the problem, if there is one."""
    if path not in files:
        is_folder = any(name.startswith(f"{path}/") for name in files)
        return None if is_folder or path == "." else "no such file"
    if anchor and path.endswith(".md") and anchor not in pages.parse_anchors(files[path]):
        return "no such heading"
    return None


def relative_links(page: str, text: str) -> list[tuple[int, str, str]]:
    """Returns the line, the path from the repository's root, and the anchor of each link that is not a URL."""
    links = []
    for line, target in pages.parse_links(text):
        if not re.match(r"[a-z][a-z0-9+.-]*:", target):
            path, _, anchor = unquote(target).partition("#")
            resolved = posixpath.normpath(posixpath.join(posixpath.dirname(page), path)) if path else page
            links.append((line, resolved, anchor))
    return links


def find_broken_links(files: dict[str, str]) -> list[str]:
    return [f"{page}:{line}: {path}{'#' if anchor else ''}{anchor}: {problem}"
            for page, text in files.items() if page.endswith(".md")
            for line, path, anchor in relative_links(page, text)
            if (problem := check_target(files, path, anchor))]


def find_unlisted_pages(files: dict[str, str]) -> list[str]:
    """A folder with many pages, such as the decisions, may list them in a README.md that the index links to."""
    listed = {path for _, path, _ in relative_links(INDEX, files[INDEX])} | {INDEX}
    for index in [name for name in listed if re.fullmatch(r"docs/.+/README\.md", name) and name in files]:
        listed |= {path for _, path, _ in relative_links(index, files[index])
                   if posixpath.dirname(path) == posixpath.dirname(index)}
    return [f"{name} is not listed in {INDEX}" for name in files
            if name.startswith("docs/") and name.endswith(".md") and name not in listed]


def find_missing_docs_paths(files: dict[str, str]) -> list[str]:
    problems = []
    for name in (name for name in files if "docs/" in files[name]):
        text = files[name].replace("\\-", "-")  # manual pages escape hyphens
        for match in DOCS_PATH.finditer(text):
            path, anchor = match[1].rstrip("/"), (match[2] or "#")[1:]
            # A decision may be named by its number, and the Terraform provider has a docs folder of its own.
            if re.search(r"/\d{4}$", path) and any(other.startswith(f"{path}-") for other in files):
                continue
            if name.startswith("terraform/") and not check_target(files, f"terraform/{path}", anchor):
                continue
            if problem := check_target(files, path, anchor):
                problems.append(f"{name}:{pages.line_number(text, match.start())}: {match[0]}: {problem}")
    return problems


def check_marker(files: dict[str, str], block: pages.Block) -> str | None:
    """Returns the problem, if there is one."""
    if unknown := set(block.marker) - pages.MARKER_KEYS:
        return f"unknown marker keys: {', '.join(sorted(unknown))}"
    if ("on" in block.marker) == ("suite" in block.marker):
        return "needs a marker with either on= or suite= (see CONTRIBUTING.md)"
    if suite := block.value("suite"):
        defined = re.search(rf"^suite\.{re.escape(suite)} *= *(\S+)", files["tests/suites.mk"], re.M)
        if not defined:
            return f"tests/suites.mk has no suite named {suite}"
        script = re.sub(r"(?m)^\s*#.*", "", files.get(defined[1], ""))
        if block.where.split(":")[0] in script:  # it reads the commands from the page
            return None
        for command in block.text.splitlines():
            if command.split("#")[0].strip() not in script:
                return f"{defined[1]} does not contain the command: {command}"
    return None


def find_bad_markers(files: dict[str, str], names: list[str]) -> list[str]:
    return [f"{block.where}: {problem}" for name in names for block in pages.parse_blocks(name, files[name])
            if (problem := check_marker(files, block))]


def links_resolve() -> None:
    assert_none(find_broken_links(FILES))


def the_index_lists_every_page() -> None:
    assert_none(find_unlisted_pages(FILES))


def docs_paths_in_sources_exist() -> None:
    # This file contains wrong paths on purpose.
    assert_none(find_missing_docs_paths({**FILES, "tests/docs/static_test.py": ""}))


def every_code_block_is_tested() -> None:
    names = ["README.md", *(name for name in FILES if re.fullmatch(r"docs/getting-started/.*\.md", name))]
    assert_none(find_bad_markers(FILES, names))
    assert_none([f"{name} has commands: add it to a list of pages in tests/docs/commands_test.py" for name in names
                 if name not in TESTED_PAGES and any(b.value("on") for b in pages.read_blocks(name))])


def every_command_of_a_guide_is_tested_or_names_what_it_needs() -> None:
    blocks = [block for name in GUIDES for block in pages.read_blocks(name) if block.marker or block.language == "sh"]
    assert_none([f"{block.where}: {problem}" for block in blocks
                 if not block.value("needs") and (problem := check_marker(FILES, block))])


def the_manual_is_short() -> str:
    manual = {name: text for name, text in FILES.items() if re.fullmatch(r"docs/.*\.md", name)}
    words = sum(len(pages.COMMENT.sub("", GENERATED.sub("", text)).split()) for text in manual.values())
    assert len(manual) <= PAGES_MAX and words <= WORDS_MAX, f"{len(manual)} pages, {words} words"
    assert_none([f"{name} has more than {GUIDE_LINES_MAX} lines" for name, text in manual.items()
                 if name.startswith("docs/guides/") and text.count("\n") > GUIDE_LINES_MAX])
    return f"{len(manual)} pages, {words} hand-written words"


def the_manual_leaves_history_to_the_changelog() -> None:
    assert HISTORY.search("since 5ec4b18f.") and HISTORY.search("Earlier releases") and not HISTORY.search("1048576")
    assert_none([f"{name}:{pages.line_number(text, match.start())}: {match[0]}" for name, text in FILES.items()
                 if name == "README.md" or re.match(r"docs/(?!images/)", name) for match in HISTORY.finditer(text)])


def the_changelog_lists_every_release() -> None:
    released = re.findall(r"^\d+ \w+ ([\d.]+)$", FILES["tests/upgrade/versions.txt"], re.M)
    current = FILES["debian/changelog"].split()[1].strip("()")
    expected = list(dict.fromkeys([current, *reversed(released)]))
    assert re.findall(r"^## ([\d.]+)", FILES["CHANGELOG.md"], re.M) == expected, expected


def the_link_checks_detect_mistakes() -> None:
    files = {INDEX: "[a](a.md#the-klamm-command-1) [b](https://example.org/b.md) `[c](c.md)`\n```\n[d](d.md)\n```\n",
             "docs/a.md": "# The `klamm` command\n## The klamm command\n[up](../docs/)\n```\n# comment\n```\n"}
    assert_none(find_broken_links(files) + find_unlisted_pages(files) + find_missing_docs_paths(files))
    for link in ("[x](x.md)", "![x](x.png)", "[x](a.md#comment)", "[x](#x)", "[x]: x.md", '<img src="x.png">',
                 "[two\nlines](x.md)", "[`x`](x.md)"):
        assert len(find_broken_links({**files, "docs/b.md": link})) == 1, link
    assert len(find_unlisted_pages({**files, "docs/b.md": ""})) == 1
    assert len(find_missing_docs_paths({**files, "a.c": "/* docs/a.md, docs/b.md and docs/a.md#x. */"})) == 2


def the_marker_check_detects_mistakes() -> None:
    files = {"tests/suites.mk": "suite.bare = bare.sh\n", "bare.sh": "# make other\nmake test\n"}
    for marker, command, problems in (("<!-- test: on=host1 -->", "ls", 0), ("", "ls", 1),
                                      ("<!-- test: on=host1 -->\ntext", "ls", 1),
                                      ("<!-- test: on=host1 expcet=x -->", "ls", 1),
                                      ("<!-- test: suite=bare -->", "make test", 0),
                                      ("<!-- test: suite=bare -->", "make other", 1),
                                      ("<!-- test: suite=other -->", "make test", 1)):
        page = f"{marker}\n```sh\n{command}\n```\n"
        assert len(find_bad_markers({**files, "a.md": page}, ["a.md"])) == problems, page


if __name__ == "__main__":
    run([links_resolve, the_index_lists_every_page, docs_paths_in_sources_exist, every_code_block_is_tested,
         every_command_of_a_guide_is_tested_or_names_what_it_needs, the_manual_is_short,
         the_manual_leaves_history_to_the_changelog, the_changelog_lists_every_release,
         the_link_checks_detect_mistakes, the_marker_check_detects_mistakes])
