internal import ArgumentParser
internal import Certificates
internal import ClientProtocol
internal import ClusterAdmin
internal import Glibc
internal import KeyValueClient
internal import Synchronization

/// How kvctl ends: the exit status, and one line on standard error that says what to do.
enum Departure {
  private typealias Status = CommandFailure.Status

  /// Advice for the case that the node turns out to need TLS.
  static let hint = Mutex<String?>(nil)

  /// The saved context whose CA this command trusts, if any.
  static let context = Mutex<ClusterContext?>(nil)

  /// With a saved context, an untrusted certificate is fixed by saving the context again.
  static func advice(_ message: String, in context: ClusterContext?) -> String {
    guard let context, let url = context.urls.first else { return message }
    return message.replacing(
      Encryption.untrustedAdvice,
      with: "if the cluster's CA has changed, update the context with kvctl login \(url) "
        + "--context \(context.name); to use another cluster, run kvctl context unset")
  }

  private static func complain(_ message: String, cause: ClientError.Cause? = nil) {
    let hint = cause == .tlsRequired ? hint.withLock(\.self) : nil
    Terminal.complain(
      hint.map { "this node requires TLS: \($0)" } ?? advice(message, in: context.withLock(\.self)))
  }

  static func leave(_ error: any Error) -> Never {
    switch error {
    case let failure as CommandFailure:
      complain(failure.message, cause: failure.cause)
      exit(failure.status.rawValue)
    case let fault as CertificateFault:
      Terminal.complain(fault.description)
      exit(Status.failed.rawValue)
    case let error as ClientError:
      complain("\(error.code.rawValue): \(error.message)", cause: error.cause)
      exit(Status(error).rawValue)
    case let failure as ExchangeFailure:
      complain("\(failure); check that the cluster is running (kvctl status)")
      exit(Status.unavailable.rawValue)
    case let fault as OutputFault:
      // The reader closed the pipe, which is no failure.
      guard fault.code != EPIPE else { exit(Status.done.rawValue) }
      Terminal.complain(
        "cannot write the output, so it is incomplete: "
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
    Terminal.complain(
      message + (".?".contains(message.last ?? " ") ? "" : ".") + " See kvctl --help.")
    exit(Status.usage.rawValue)
  }
}

/// Standard output takes no more: the error number of write(2).
struct OutputFault: Error { let code: CInt }
