internal import ArgumentParser
internal import Certificates
internal import ClientProtocol
internal import Glibc
internal import KeyValueClient
internal import Synchronization

/// How kvctl ends: the exit status, and one line on standard error that says what to do.
enum Departure {
  private typealias Status = CommandFailure.Status

  /// Advice for the case that the node turns out to need TLS.
  static let hint = Mutex<String?>(nil)

  private static func complain(_ message: String) {
    let hint = message.contains("speaks TLS") ? hint.withLock(\.self) : nil
    Terminal.complain(hint.map { "this node requires TLS: \($0)" } ?? message)
  }

  static func leave(_ error: any Error) -> Never {
    switch error {
    case let failure as CommandFailure:
      complain(failure.message)
      exit(failure.status.rawValue)
    case let fault as CertificateFault:
      Terminal.complain(fault.description)
      exit(Status.failed.rawValue)
    case let error as ClientError:
      complain("\(error.code.rawValue): \(error.message)")
      exit(Status(error).rawValue)
    case let failure as ExchangeFailure:
      Terminal.complain("\(words(failure)); check that the cluster runs (kvctl status)")
      exit(Status.unavailable.rawValue)
    case let fault as OutputFault:
      // The reader closed the pipe, which is no failure.
      guard fault.code != EPIPE else { exit(Status.done.rawValue) }
      Terminal.complain(
        "cannot write the output, what stands there is not all of it: "
          + String(cString: strerror(fault.code)))
      exit(Status.failed.rawValue)
    default:
      leave(parserError: error)
    }
  }

  /// Help and completion scripts are errors to the parser, but successes to us; everything else
  /// that it throws is wrong usage.
  private static func leave(parserError error: any Error) -> Never {
    if Kvctl.exitCode(for: error) == .success {
      Terminal.write(Kvctl.fullMessage(for: error) + "\n", to: .output)
      exit(Status.done.rawValue)
    }
    let message = Kvctl.message(for: error)
    Terminal.complain(message + (message.hasSuffix(".") ? "" : ".") + " kvctl help says more")
    exit(Status.usage.rawValue)
  }

  private static func words(_ failure: ExchangeFailure) -> String {
    switch failure {
    case .notSent(let why), .tlsRejected(let why), .lost(let why): why
    case .timedOut: "no reply in time"
    case .replyTooLarge: "a reply that is too long"
    }
  }
}

/// Standard output takes no more: the error number of write(2).
struct OutputFault: Error { let code: CInt }
