// SwiftPM's own embedding writes an array literal, which Swift is slow to compile.
#include "CWebFiles.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

#define TEXT (const char *)(const unsigned char[])

static const struct web_file dashboard[] = {
  {"page.html", TEXT {
#embed "../HTTPAPI/Dashboard/page.html"
  , 0}},
  {"page.css", TEXT {
#embed "../HTTPAPI/Dashboard/page.css"
  , 0}},
  {"page.js", TEXT {
#embed "../HTTPAPI/Dashboard/page.js"
  , 0}},
  {"access.js", TEXT {
#embed "../HTTPAPI/Dashboard/access.js"
  , 0}},
  {"addresses.js", TEXT {
#embed "../HTTPAPI/Dashboard/addresses.js"
  , 0}},
  {"api.js", TEXT {
#embed "../HTTPAPI/Dashboard/api.js"
  , 0}},
  {"backends.js", TEXT {
#embed "../HTTPAPI/Dashboard/backends.js"
  , 0}},
  {"balancers.js", TEXT {
#embed "../HTTPAPI/Dashboard/balancers.js"
  , 0}},
  {"banner.js", TEXT {
#embed "../HTTPAPI/Dashboard/banner.js"
  , 0}},
  {"changes.js", TEXT {
#embed "../HTTPAPI/Dashboard/changes.js"
  , 0}},
  {"chart.js", TEXT {
#embed "../HTTPAPI/Dashboard/chart.js"
  , 0}},
  {"coordination.js", TEXT {
#embed "../HTTPAPI/Dashboard/coordination.js"
  , 0}},
  {"dialog.js", TEXT {
#embed "../HTTPAPI/Dashboard/dialog.js"
  , 0}},
  {"diff.js", TEXT {
#embed "../HTTPAPI/Dashboard/diff.js"
  , 0}},
  {"dom.js", TEXT {
#embed "../HTTPAPI/Dashboard/dom.js"
  , 0}},
  {"editor.js", TEXT {
#embed "../HTTPAPI/Dashboard/editor.js"
  , 0}},
  {"encoding.js", TEXT {
#embed "../HTTPAPI/Dashboard/encoding.js"
  , 0}},
  {"events.js", TEXT {
#embed "../HTTPAPI/Dashboard/events.js"
  , 0}},
  {"format.js", TEXT {
#embed "../HTTPAPI/Dashboard/format.js"
  , 0}},
  {"graphs.js", TEXT {
#embed "../HTTPAPI/Dashboard/graphs.js"
  , 0}},
  {"health.js", TEXT {
#embed "../HTTPAPI/Dashboard/health.js"
  , 0}},
  {"history.js", TEXT {
#embed "../HTTPAPI/Dashboard/history.js"
  , 0}},
  {"keys.js", TEXT {
#embed "../HTTPAPI/Dashboard/keys.js"
  , 0}},
  {"leases.js", TEXT {
#embed "../HTTPAPI/Dashboard/leases.js"
  , 0}},
  {"list.js", TEXT {
#embed "../HTTPAPI/Dashboard/list.js"
  , 0}},
  {"locks.js", TEXT {
#embed "../HTTPAPI/Dashboard/locks.js"
  , 0}},
  {"login.js", TEXT {
#embed "../HTTPAPI/Dashboard/login.js"
  , 0}},
  {"membership.js", TEXT {
#embed "../HTTPAPI/Dashboard/membership.js"
  , 0}},
  {"metrics.js", TEXT {
#embed "../HTTPAPI/Dashboard/metrics.js"
  , 0}},
  {"navigation.js", TEXT {
#embed "../HTTPAPI/Dashboard/navigation.js"
  , 0}},
  {"nodes.js", TEXT {
#embed "../HTTPAPI/Dashboard/nodes.js"
  , 0}},
  {"permissions.js", TEXT {
#embed "../HTTPAPI/Dashboard/permissions.js"
  , 0}},
  {"ranges.js", TEXT {
#embed "../HTTPAPI/Dashboard/ranges.js"
  , 0}},
  {"roles.js", TEXT {
#embed "../HTTPAPI/Dashboard/roles.js"
  , 0}},
  {"state.js", TEXT {
#embed "../HTTPAPI/Dashboard/state.js"
  , 0}},
  {"stream.js", TEXT {
#embed "../HTTPAPI/Dashboard/stream.js"
  , 0}},
  {"summary.js", TEXT {
#embed "../HTTPAPI/Dashboard/summary.js"
  , 0}},
  {"throttle.js", TEXT {
#embed "../HTTPAPI/Dashboard/throttle.js"
  , 0}},
  {"timeline.js", TEXT {
#embed "../HTTPAPI/Dashboard/timeline.js"
  , 0}},
  {"tree.js", TEXT {
#embed "../HTTPAPI/Dashboard/tree.js"
  , 0}},
  {"usage.js", TEXT {
#embed "../HTTPAPI/Dashboard/usage.js"
  , 0}},
  {"users.js", TEXT {
#embed "../HTTPAPI/Dashboard/users.js"
  , 0}},
  {"websessions.js", TEXT {
#embed "../HTTPAPI/Dashboard/websessions.js"
  , 0}},
};

static const unsigned char schemas[] = {
#embed "../HTTPAPI/OpenAPI/schemas.json"
  , 0};

const struct web_file *web_dashboard_files(long *count) {
  *count = sizeof dashboard / sizeof *dashboard;
  return dashboard;
}

const char *web_openapi_schemas(void) { return (const char *)schemas; }
