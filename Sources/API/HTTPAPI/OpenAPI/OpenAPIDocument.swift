internal import AdminJSON
internal import CWebFiles
internal import ClientProtocol
internal import ClientServices
internal import ClusterHealth
internal import JSONText

/// Generates the OpenAPI 3.1 document from a route table and `schemas.json`.
///
/// The table supplies paths, methods, descriptions, query parameters and roles. The file's `routes`
/// has an entry for each route, with its types written in `SchemaShorthandExpander`:
///
/// - `id`: the operation ID.
/// - `path`: the type of the path parameter.
/// - `query`: types that differ from those in the file's `query`. A `!` after a name makes the
///   parameter required.
/// - `headers`, `sends`: request and response headers, from the sections with those names.
/// - `body` or `body?`, and each status: a JSON type, or an object of media types and their types.
struct OpenAPIDocument {
  /// The document served at `/openapi.json`, generated on first use.
  static let served = Result { () throws(OpenAPIError) in
    Array((try OpenAPIDocument().generate(for: Routes.table).formatted() + "\n").utf8)
  }

  private static var schemas: [UInt8] { Array(String(cString: web_openapi_schemas()).utf8) }
  private static let commonHeaders = ["X-Raft-Term", "X-Raft-Index", "X-Revision", "X-Node"]

  private let source: JSONTree
  private let notation: SchemaShorthandExpander

  init(source text: [UInt8] = Self.schemas) throws(OpenAPIError) {
    do { source = try JSONTree(parsing: text) } catch { throw OpenAPIError("\(error)") }
    let records: [(String, JSONSchema)] = [
      ("Node", NodeStatus.objectSchema), ("Cluster", ClusterStatus.objectSchema),
      ("Assessment", StopCheck.objectSchema), ("VIPHolder", VirtualAddressStatus.objectSchema),
      ("VIPStatus", VIPReport.objectSchema), ("VIPConflict", VIPReport.Conflict.objectSchema),
      ("HostCheck", HostCheck.objectSchema),
    ]
    notation = SchemaShorthandExpander(
      requests: .object(try source.require("requests").members + AddressSchemas.all),
      responses: .object(
        try source.require("responses").members + records.map { ($0, $1.shorthand) }))
  }

  /// Generates the OpenAPI document. Throws if a route, parameter or type is missing from
  /// `schemas.json`.
  func generate(for routes: [Route]) throws(OpenAPIError) -> JSONTree {
    var paths: JSONTree = [:]
    for route in routes {
      var item = paths["\(route.path)"] ?? [:]
      item[route.method.name.lowercased()] = try operation(route)
      paths["\(route.path)"] = item
    }
    var document = try source.require("document")
    var components = try document.require("components")
    components["headers"] = try headerComponents()
    components["schemas"] = try notation.components()
    document["components"] = nil
    document["paths"] = paths
    document["components"] = components
    return document
  }

  private func operation(_ route: Route) throws(OpenAPIError) -> JSONTree {
    let entry = try source.require("routes").require(route.name)
    // Emit the route's summary as `description`, because it is Markdown, which OpenAPI does not
    // allow in `summary`.
    var operation: JSONTree = [
      "operationId": try entry.require("id"), "description": .string(route.summary),
    ]
    operation["security"] = try security(for: route.access)
    let parameters = try parameters(of: route, entry)
    if !parameters.isEmpty { operation["parameters"] = .array(parameters) }
    if let body = entry["body"] ?? entry["body?"] {
      operation["requestBody"] = [
        "required": .literal("\(entry["body"] != nil)"), "content": try content(body, .request),
      ]
    }
    operation["responses"] = try responses(of: route, entry)
    return operation
  }

  /// Returns the OpenAPI security requirements for a role, or nil if the document's default
  /// requirements apply.
  private func security(for role: RequiredRole) throws(OpenAPIError) -> JSONTree? {
    switch role {
    case .anonymous: return .array([])
    case .user: return nil
    case .root:
      let schemes = try source.require("document").require("security").elements.flatMap(\.members)
      return .array(schemes.map { [$0.name: .array(["root"])] })
    }
  }

  private func parameters(of route: Route, _ entry: JSONTree) throws(OpenAPIError) -> [JSONTree] {
    var all: [JSONTree] = []
    if let name = route.path.parameterName {
      guard let type = entry["path"] else { throw OpenAPIError("\(route.name) needs a path type") }
      all.append(try parameter(name, in: "path", type, isRequired: true))
    }
    for query in route.parameters {
      let required = entry["query"]?[query.name + "!"]
      var type = try source.require("query").require(query.name)
      type = required ?? entry["query"]?[query.name] ?? type
      if query.isList { type = .array([type]) }
      var item = try parameter(query.name, in: "query", type, isRequired: required != nil)
      item["description"] = .string(query.summary)
      // Boolean query parameters may omit their value: `?prev` means `?prev=true`.
      if type.text == "boolean" { item["allowEmptyValue"] = .literal("true") }
      all.append(item)
    }
    for name in entry["headers"]?.elements.compactMap(\.text) ?? [] {
      all.append(try parameter(name, in: "header", try source.require("headers").require(name)))
    }
    return all
  }

  private func parameter(
    _ name: String, in location: JSONTree, _ type: JSONTree, isRequired: Bool = false
  ) throws(OpenAPIError) -> JSONTree {
    var parameter: JSONTree = ["name": .string(name), "in": location]
    if isRequired { parameter["required"] = .literal("true") }
    return .object(parameter.members + (try described(type)).members)
  }

  /// Expands the type of a parameter or header and moves its `description` out of the schema, where
  /// documentation tools would not show it.
  private func described(_ type: JSONTree) throws(OpenAPIError) -> JSONTree {
    var schema = try notation.expand(type, .request)
    var result: JSONTree = [:]
    result["description"] = schema["description"]
    schema["description"] = nil
    result["schema"] = schema
    return result
  }

  private func responses(of route: Route, _ entry: JSONTree) throws(OpenAPIError) -> JSONTree {
    guard entry["200"] != nil else { throw OpenAPIError("\(route.name) needs a 200 response") }
    var responses: JSONTree = [:]
    for (status, type) in entry.members where status.first?.isNumber == true {
      var response: JSONTree = ["description": try source.require("statuses").require(status)]
      if status == "200" {
        let names = Self.commonHeaders + (entry["sends"]?.elements.compactMap(\.text) ?? [])
        response["headers"] = .object(
          names.map { ($0, ["$ref": .string("#/components/headers/\($0)")]) })
      }
      if type.text != "null" { response["content"] = try content(type, .response) }
      responses[status] = response
    }
    for range in ["4XX", "5XX"] where responses[range] == nil {
      responses[range] = ["$ref": "#/components/responses/Error"]
    }
    return responses
  }

  private func headerComponents() throws(OpenAPIError) -> JSONTree {
    var headers: JSONTree = [:]
    for (name, type) in try source.require("sends").members {
      var header = try described(type)
      if Self.commonHeaders.contains(name) { header["required"] = .literal("true") }
      headers[name] = header
    }
    return headers
  }

  private func content(
    _ type: JSONTree, _ direction: SchemaShorthandExpander.RequestOrResponse
  ) throws(OpenAPIError) -> JSONTree {
    let hasMediaTypes = type.members.contains { $0.name.contains("/") }
    var content: JSONTree = [:]
    for (mediaType, type) in hasMediaTypes ? type.members : [("application/json", type)] {
      content[mediaType] = ["schema": try notation.expand(type, direction)]
    }
    return content
  }
}

/// A mistake or omission in `schemas.json`.
struct OpenAPIError: Error, CustomStringConvertible {
  let description: String

  init(_ problem: String) { description = "HTTPAPI/OpenAPI/schemas.json: \(problem)" }
}

extension JSONTree {
  fileprivate func require(_ name: String) throws(OpenAPIError) -> JSONTree {
    guard let value = self[name] else { throw OpenAPIError("add an entry for \"\(name)\"") }
    return value
  }
}

extension JSONSchema {
  /// The type in the notation of `schemas.json`.
  fileprivate var shorthand: JSONTree {
    switch self {
    case .named(let name): .string(name)
    case .nullable(.named(let name)): .string(name + "|null")
    case .nullable: preconditionFailure("JSONSchema: only a named type can be null")
    case .array(let element): .array([element.shorthand])
    case .object(let members): .object(members.map { ($0, $1.shorthand) })
    }
  }
}
