# SPDX-License-Identifier: MIT
# Turns the output of --help into the sections SYNOPSIS and DESCRIPTION of a manual page. The help
# has usage lines, then paragraphs and indented options with two or more spaces before their text.
function roff(text) {
    gsub(/\\/, "\\e", text)
    gsub(/-/, "\\-", text)
    return "\\&" text
}

NR == 1 { print ".SH SYNOPSIS\n.nf"; synopsis = 1 }
synopsis && /^$/ { print ".fi\n.SH DESCRIPTION"; synopsis = 0; next }
synopsis { print roff(substr($0, length("usage: ") + 1)); next }
/^$/ { paragraph = 1; next }
/^  -/ {
    sub(/^ +/, "")
    end = match($0, /  +/) ? RSTART : length($0) + 1
    print ".TP\n.B " roff(substr($0, 1, end - 1))
    $0 = substr($0, end)
    paragraph = 0
}
paragraph { print ".PP"; paragraph = 0 }
{ sub(/^ +/, "") }
$0 != "" { print roff($0) }
