// The files that the HTTP API serves, compiled in so that a node needs only its binary.
#pragma once

struct web_file {
  const char *_Nonnull name;
  /// NUL-terminated UTF-8.
  const char *_Nonnull text;
};

/// The dashboard's files. Stores their number in `count`.
const struct web_file *_Nonnull web_dashboard_files(long *_Nonnull count);

/// The NUL-terminated text of HTTPAPI/OpenAPI/schemas.json.
const char *_Nonnull web_openapi_schemas(void);
