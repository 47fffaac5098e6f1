// SPDX-License-Identifier: MIT
// Searches MkDocs' index, which has an entry for each page and for each of its sections. Pages that
// have all words are ranked as a whole, and each links to its best section.
"use strict";

const EXCERPT_BEFORE = 80, EXCERPT_AFTER = 160; // characters around the first match
const FOR_DEVELOPERS = 0.2; // weight of a page

const entries = new Map(searchIndex.docs.map((entry) => [entry.location, entry]));
const field = document.querySelector("input[name=q]");
// The users' pages are those of the navigation outside its last group.
const listed = new Set([...document.querySelectorAll("header a, nav details:not(:last-child) a")]
    .map((link) => link.href));
const forUsers = (page) => listed.has(new URL(page, location).href);

lunr.tokenizer.separator = /\W+/;
const index = lunr(function () {
    this.ref("location");
    this.field("title", {boost: 3});
    this.field("text");
    this.metadataWhitelist = ["position"];
    this.b(0.05); // a long page that uses a word often beats a short one that mentions it
    for (const entry of entries.values())
        this.add(entry, {boost: forUsers(entry.location) ? 1 : FOR_DEVELOPERS});
});

// Text such as `--url` or `ha: manual` is no query syntax. A word that no page has is a prefix.
function search(text) {
    const words = lunr.tokenizer(text).filter(lunr.stopWordFilter).map(lunr.stemmer).map(String);
    return words.length === 0 ? [] : index.query((query) => query.term(
        words.map((word) => word in index.invertedIndex ? word : `${word}*`),
        {presence: lunr.Query.presence.REQUIRED, usePipeline: false}));
}

function element(name, ...children) {
    const made = document.createElement(name);
    made.append(...children);
    return made;
}

function excerpt(hit) {
    const {text} = entries.get(hit.ref);
    const inText = Object.values(hit.matchData.metadata).find((word) => word.text);
    const [start, length] = inText?.text.position[0] ?? [0, 0];
    const end = start + length;
    const from = text.lastIndexOf(" ", start - EXCERPT_BEFORE) + 1;
    const to = text.indexOf(" ", end + EXCERPT_AFTER);
    return element("p", from > 0 ? "… " : "", text.slice(from, start),
        element("mark", text.slice(start, end)),
        to < 0 ? text.slice(end) : `${text.slice(end, to)} …`);
}

function result(page, hits) {
    const best = hits.find((hit) => hit.ref.startsWith(`${page.ref}#`)) ?? page;
    const titles = new Set([page, best].map((hit) => entries.get(hit.ref).title));
    const link = element("a", [...titles].join(" › "));
    link.href = best.ref;
    return element("li", link, excerpt(best));
}

function show() {
    // A name such as `accept-until` consists of common words, so its exact matches come first.
    const wanted = field.value.trim();
    const isExact = (hit) => /\w[-.]\w/.test(wanted) && entries.get(hit.ref).text.includes(wanted);
    const hits = search(wanted).sort((a, b) => isExact(b) - isExact(a));
    const pages = hits.filter((hit) => !hit.ref.includes("#"));
    document.getElementById("results").replaceChildren(...pages.map((page) => result(page, hits)));
    document.getElementById("status").textContent = field.value.trim() === "" ? "Enter a word." :
        `${pages.length} ${pages.length === 1 ? "page" : "pages"} with “${field.value}”`;
}

field.value = new URLSearchParams(location.search).get("q") ?? "";
field.addEventListener("input", show);
show();
