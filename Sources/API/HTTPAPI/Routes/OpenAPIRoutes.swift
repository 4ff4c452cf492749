internal import ClientProtocol

/// The route that serves the OpenAPI document.
enum OpenAPIRoutes {
  static let all = [
    Route(.get, "/openapi.json", "returns the [OpenAPI 3.1 document](openapi.json)") {
      _, _, response throws(ClientError) in
      switch OpenAPIDocument.served {
      case .success(let document): response.body(document[...], .json)
      case .failure(let error):
        throw ClientError(.internalError, "\(error)", outcome: .notApplied, retryable: false)
      }
    }
  ]
}
