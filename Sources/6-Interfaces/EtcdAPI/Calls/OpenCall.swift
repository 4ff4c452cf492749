internal import BinaryCodec

/// A call that a client has made, from the side that answers it. On the server's event loop.
protocol OpenCall: AnyObject {
  func hear(_ message: Bytes)
  /// The client sends nothing more; it may go on listening.
  func inputEnded()
  /// Nobody listens any more. Not called after the call has ended by itself.
  func stop()
  /// Whether it would go on for ever.
  var endsOnlyWithClient: Bool { get }
}

/// Where the answers of a call go, whichever way it came.
protocol CallOutput: AnyObject {
  /// - Parameter taken: called when the client has room for more.
  func send(_ message: [UInt8], taken: (() -> Void)?)
  /// The last word; nothing is sent after it.
  func end(_ status: Status)
}

extension CallOutput {
  func send(_ message: [UInt8]) { send(message, taken: nil) }
}

/// One message, one answer.
final class UnaryCall: OpenCall {
  typealias Answer = (Result<[UInt8], Status>) -> Void
  typealias Method = (Questions, Bytes, @escaping Answer) throws(Status) -> Void

  let endsOnlyWithClient = false
  private let method: Method
  private let questions: Questions
  private var output: (any CallOutput)?
  private var message: Bytes?

  init(_ method: @escaping Method, _ questions: Questions, _ output: any CallOutput) {
    self.method = method
    self.questions = questions
    self.output = output
  }

  func hear(_ message: Bytes) {
    guard self.message == nil else {
      return finish(.failure(Status(.internalError, "this call takes one message")))
    }
    self.message = message
  }

  func inputEnded() {
    guard output != nil else { return }
    guard let message else {
      return finish(.failure(Status(.internalError, "the message is missing")))
    }
    self.message = []
    var questions = questions
    questions.call = self
    do throws(Status) {
      try method(questions, message) { self.finish($0) }
    } catch {
      finish(.failure(error))
    }
  }

  func stop() { output = nil }

  var isOver: Bool { output == nil }

  private func finish(_ result: Result<[UInt8], Status>) {
    guard let output else { return }
    self.output = nil
    switch result {
    case .success(let answer):
      output.send(answer)
      output.end(.ok)
    case .failure(let status): output.end(status)
    }
  }
}
