import ClientProtocol
import HTTPAPI
import RaftTypes

@testable import QuoinServer

// Lets a test run an HTTP server on the responder's own event loop.
extension UninitializedNodeResponder: HTTPNodeDelegate {
  var cluster: ClusterID? { nil }

  func fetchHealth(_ completion: @escaping (Result<NodeHealth, ClientError>) -> Void) {
    completion(.success(condition))
  }
}
