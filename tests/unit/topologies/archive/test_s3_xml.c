/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <stdcountof.h>
#include <string.h>

#include "tests/support/suite.h"
#include "topologies/archive/s3/s3_xml.h"

static const char listing[] =
    "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<!-- <Contents> -->\n"
    "<ListBucketResult xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\" note='a > \"b\"/'>\n"
    "  <Prefix/><Delimiter />\n"
    "  <Contents><Key>a</Key><Owner><Key>inner</Key></Owner><Size>1</Size></Contents>\n"
    "  <ns2:Contents><ns2:Key>b</ns2:Key ></ns2:Contents>\n"
    "  <IsTruncated>false</IsTruncated>\n"
    "</ListBucketResult>";

static struct arena *arena;

static void setup(void)
{
    arena = arena_new();
}

static void teardown(void)
{
    arena_free(arena);
}

START_TEST(a_listing_has_its_elements_in_order)
{
    const struct xml_element *root = xml_parse(arena, listing);
    const char *keys = "";

    ck_assert_ptr_nonnull(root);
    ck_assert_str_eq(root->name, "ListBucketResult");
    ck_assert_str_eq(xml_child_text(root, "Prefix"), "");
    ck_assert_str_eq(xml_child_text(root, "Delimiter"), "");
    ck_assert_str_eq(xml_child_text(root, "IsTruncated"), "false");
    ck_assert_ptr_null(xml_child_text(root, "Key"));
    for (const struct xml_element *child = root->first_child; child != NULL; child = child->next)
        if (strcmp(child->name, "Contents") == 0)
            keys = arena_printf(arena, "%s%s", keys, xml_child_text(child, "Key"));
    ck_assert_str_eq(keys, "ab");
}

START_TEST(references_and_cdata_are_decoded)
{
    const struct xml_element *root = xml_parse(
        arena, "<a><Key> "
               "&lt;&gt;&amp;lt;&quot;&apos;&#34;&#xe9;&#x20AC;&#128024;<![CDATA[<&>]]></Key></a>");

    ck_assert_str_eq(xml_child_text(root, "Key"), " <>&lt;\"'\"\u00e9\u20ac\U0001F418<&>");
}

START_TEST(a_document_that_is_cut_anywhere_is_rejected)
{
    for (size_t length = 0; length < strlen(listing); length++)
        ck_assert_msg(xml_parse(arena, arena_strndup(arena, listing, length)) == NULL,
                      "%zu bytes were accepted", length);
}

START_TEST(malformed_documents_are_rejected)
{
    static const char *const documents[] = {
        "Bad Gateway",      "<a></b>",         "</a>",        "<a/><a/>",   "<></>",
        "<a>&</a>",         "<a>&nbsp;</a>",   "<a>&#0;</a>", "<a>&#;</a>", "<a>&#x110000;</a>",
        "<a><![CDATA[</a>", "<!DOCTYPE a><a/>"};

    for (size_t i = 0; i < countof(documents); i++)
        ck_assert_msg(xml_parse(arena, documents[i]) == NULL, "%s was accepted", documents[i]);
}

TEST_MAIN("s3_xml", 20, setup, teardown, a_listing_has_its_elements_in_order,
          references_and_cdata_are_decoded, a_document_that_is_cut_anywhere_is_rejected,
          malformed_documents_are_rejected)
