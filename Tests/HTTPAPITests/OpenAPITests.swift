import Foundation
import Testing

@testable import HTTPAPI

@Suite("The OpenAPI document")
struct OpenAPITests {
  private static let committed = URL(filePath: #filePath)
    .appending(path: "../../../docs/reference/openapi.json").standardized

  private func document() throws -> JSONTree { try OpenAPIDocument().generate(for: Routes.table) }

  private func operation(_ method: String, _ path: String) throws -> JSONTree {
    try #require(try document()["paths"]?[path]?[method])
  }

  @Test("every route has its schemas and an operation ID of its own")
  func routes() throws {
    let operations = try #require(try document()["paths"]).members.flatMap(\.value.members)
    #expect(
      Set(operations.compactMap { $0.value["operationId"]?.text }).count == Routes.table.count)
  }

  @Test(
    "a route or parameter without a schema is reported by name",
    arguments: [("/v1/new", "GET /v1/new"), ("/metrics", "colour")])
  func omission(path: String, missing: String) throws {
    let route = Route(.get, path, "", [QueryParameter("colour", "")]) { _, _, _ in }
    let error = #expect(throws: OpenAPIError.self) { try OpenAPIDocument().generate(for: [route]) }
    #expect(error?.description.contains(missing) == true)
  }

  @Test("docs/reference/openapi.json is up to date")
  func committedCopy() throws {
    let generated = Data(try OpenAPIDocument.served.get())
    if ProcessInfo.processInfo.environment["QUOIN_UPDATE_OPENAPI"] != nil {
      try generated.write(to: Self.committed)
    }
    let isCurrent = try Data(contentsOf: Self.committed) == generated
    #expect(isCurrent, "run: QUOIN_UPDATE_OPENAPI=1 scripts/test --only HTTPAPITests OpenAPI")
  }

  @Test("GET /openapi.json returns it")
  func backend() throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("GET", "/openapi.json")
    let response = try http.response()
    #expect(response.status == 200 && response.headers["content-type"] == "application/json")
    let isSame = try response.text.utf8.elementsEqual(OpenAPIDocument.served.get())
    #expect(isSame)
  }

  @Test("security requirements follow the route table")
  func security() throws {
    #expect(try operation("post", "/v1/login")["security"]?.formatted() == "[]")
    #expect(try operation("get", "/v1/kv")["security"] == nil)
    let root = try operation("get", "/v1/snapshot")["security"]?.elements.first
    #expect(root?.formatted() == #"{"basic": ["root"]}"#)
  }

  @Test("requests reject unknown fields, responses allow them, and unknown types are errors")
  func notation() throws {
    let notation = SchemaShorthandExpander(requests: [:], responses: [:])
    let type: JSONTree = ["a": "string", "b?": "boolean[]"]
    let request = try notation.expand(type, .request)
    #expect(request["required"]?.formatted() == #"["a"]"#)
    #expect(request["properties"]?["b"]?["items"]?["type"]?.text == "boolean")
    #expect(request["additionalProperties"]?.formatted() == "false")
    #expect(try notation.expand(type, .response)["additionalProperties"] == nil)
    #expect(throws: OpenAPIError.self) { try notation.expand("Missing|null", .response) }
  }
}
