internal import ArgumentParser
internal import Certificates
internal import ClientProtocol
internal import ClusterAdmin
internal import Glibc
internal import KeyValueClient
internal import Synchronization

/// Turns an error into kvctl's exit status and an actionable one-line message on standard error.
enum ExitHandler {
  private typealias Status = CommandFailure.Status

  /// Advice to print if the node turns out to require TLS.
  static let hint = Mutex<String?>(nil)

  /// The saved context whose CA this command trusts, if any.
  static let context = Mutex<SavedClusterContext?>(nil)

  /// Adds advice about the saved context to `message`. For an untrusted certificate, it names the
  /// `kvctl login` command that updates the context's CA. For missing credentials, it suggests
  /// leaving the context, which keeps root on a member from using the node's certificates.
  static func advice(_ message: String, in context: SavedClusterContext?) -> String {
    guard let context, let url = context.urls.first else { return message }
    if message.contains("authentication is required"),
      context.name == (try? SavedClusterContext.current)
    {
      return "\(message); to leave the context \(context.name), run kvctl context unset"
    }
    return message.replacing(
      TLSConnector.untrustedAdvice,
      with: "if the cluster's CA has changed, update the context with kvctl login \(url) "
        + "--context \(context.name); to use another cluster, run kvctl context unset")
  }

  /// The failure's message, with the advice that fits this command's connection settings.
  static func text(of failure: CommandFailure) -> String {
    let hint = failure.cause == .tlsRequired ? hint.withLock(\.self) : nil
    return hint.map { "this node requires TLS: \($0)" }
      ?? advice(failure.message, in: context.withLock(\.self))
  }

  private static func printError(_ message: String, cause: ClientError.Cause? = nil) {
    Terminal.printError(text(of: CommandFailure(message, cause: cause)))
  }

  static func terminate(_ error: any Error) -> Never {
    switch error {
    case let failure as CommandFailure:
      printError(failure.message, cause: failure.cause)
      exit(failure.status.rawValue)
    case let outputError as CertificateManagementError:
      Terminal.printError(outputError.description)
      exit(Status.failed.rawValue)
    case let error as DefinitionError:
      // Scripts see the same result whether kvctl or the server rejects a definition.
      terminate(ClientError.badRequest(error.message))
    case let error as ClientError:
      printError("\(error.code.rawValue): \(error.message)", cause: error.cause)
      exit(Status(error).rawValue)
    case let failure as HTTPTransportError:
      printError("\(failure); check that the cluster is running (kvctl status)")
      exit(Status.unavailable.rawValue)
    case let outputError as OutputError:
      // Exit successfully if the process reading kvctl's output closed the pipe, as in `kvctl ls |
      // head`.
      guard outputError.code != EPIPE else { exit(Status.done.rawValue) }
      Terminal.printError(
        "cannot write the output, so it is incomplete: "
          + String(cString: strerror(outputError.code)))
      exit(Status.failed.rawValue)
    default:
      terminate(parserError: error)
    }
  }

  /// Exits after an error from ArgumentParser. The parser also throws when the user asks for help
  /// or a completion script; kvctl then exits successfully. All other parser errors are usage
  /// errors.
  private static func terminate(parserError error: any Error) -> Never {
    if Kvctl.exitCode(for: error) == .success {
      Terminal.write(Kvctl.fullMessage(for: error) + "\n", to: .output)
      exit(Status.done.rawValue)
    }
    let message = Kvctl.message(for: error)
    let help = helpCommand(for: Array(CommandLine.arguments.dropFirst()))
    Terminal.printError(message + (".?".contains(message.last ?? " ") ? "" : ".") + " See \(help).")
    exit(Status.usage.rawValue)
  }

  /// The command line that prints the help of the subcommand that `arguments` name.
  static func helpCommand(for arguments: [String]) -> String {
    let path = LeadingOptionReorderer.commands(
      namedIn: LeadingOptionReorderer.moved(arguments)[...], below: Kvctl.self)
    return (["kvctl"] + path.map { $0._commandName } + ["--help"]).joined(separator: " ")
  }
}
