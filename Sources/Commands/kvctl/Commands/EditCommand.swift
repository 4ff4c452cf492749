internal import ArgumentParser
internal import BinaryCodec
internal import ClientProtocol
internal import ClusterAdmin
internal import JSONText
internal import KeyValueClient

struct EditCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "edit", abstract: "Edit the value of a key in $VISUAL or $EDITOR.",
    discussion: """
      Writes with compare-and-swap, and keeps the key's lease. If the write fails, the edit stays \
      in a file that the error names. Exits with 3 if another client changed the key meanwhile.

      Asks before it empties a value, or replaces a JSON object or array with invalid JSON. If the \
      value had no final newline, the one that editors add is removed. A graphical editor needs \
      its option to wait, as in EDITOR='code --wait'.

      Examples:
        kvctl edit config/shop
      """)

  @Argument(help: "Key, which is created if it does not exist (accepts escapes such as \\xHH).")
  var key: KeyArgument
  @Flag(help: "Open a binary value, and write an empty value or invalid JSON without asking.")
  var force = false
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let named = ["VISUAL", "EDITOR"].compactMap(Environment.current.lookUp).first { !$0.isEmpty }
    guard let editor = named ?? (Terminal.isInteractive ? "vi" : nil) else {
      throw CommandFailure("there is no terminal: set $EDITOR, or use kvctl put", status: .usage)
    }
    let client = try connection.client(dialer: Dialer())
    let item = try await client.get(key.bytes)
    guard force || item?.isText != false else {
      throw CommandFailure("\(key) has a binary value, which an editor may damage; add --force")
    }
    if item == nil { Terminal.printError("there is no key \(key) yet; saving a value creates it") }
    let old = item?.value ?? []
    let draft = try ValueDraft(old, name: fileName(isJSON: JSONDocument.isValid(old)))
    var (new, revision) = (old, item?.modRevision)
    do {
      try edit(&new, in: draft, with: editor)
      if new != old {
        let condition = revision.map(PutCondition.modRevision) ?? .absent
        revision = try await client.put(key.bytes, new, if: condition, lease: item?.lease).revision
      }
    } catch {
      let failure = explain(error, since: revision)
      guard (try? Paths.exists(draft.path)) != false, (try? draft.read()) != old else {
        draft.remove()
        throw failure
      }
      // `put --file` is verbatim, so the file must not keep the editor's newline.
      if let edited = try? draft.read() { try? draft.save(edited) }
      let lease = item?.lease.map { " --lease \($0.number)" } ?? ""
      throw CommandFailure(
        "\(failure.message); your edit is kept in \(draft.path), which kvctl put\(lease) --file "
          + "can write", status: failure.status, cause: failure.cause)
    }
    draft.remove()
    try output.print([new == old ? "unchanged" : "revision \(revision?.number ?? 0)"]) {
      $0.member("changed", new != old)
      $0.member("revision", orNull: revision?.number)
    }
  }

  /// Runs the editor until the value looks right, or the user accepts it.
  private func edit(_ value: inout Bytes, in draft: ValueDraft, with editor: String) throws {
    let old = value
    while true {
      guard draft.open(in: editor) else {
        throw CommandFailure("the editor (\(editor)) failed, so \(key) was not changed")
      }
      value = try draft.read()
      guard !force, value != old, let doubt = Self.doubt(replacing: old, with: value) else {
        return
      }
      var choice: String?
      if Terminal.isInteractive {
        Terminal.write(
          "\(draft.path) \(doubt).\nWrite it anyway? [y]es, [n]o, [E]dit again: ", to: .error)
        choice = readLine()?.lowercased()
      }
      if choice == "y" || choice == "yes" { return }
      guard choice == nil || choice?.first == "n" else { continue }
      throw CommandFailure("\(key) was not changed without --force, because the new value \(doubt)")
    }
  }

  private func explain(_ error: any Error, since revision: Revision?) -> CommandFailure {
    guard let error = error as? ClientError else { return CommandFailure("\(error)") }
    let command = revision.map { "diff \(key) --from \($0.number)" } ?? "get \(key)"
    let isConflict = [.compareFailed, .leaseNotFound].contains(error.code)
    return CommandFailure(
      isConflict
        ? "\(key) was changed or deleted meanwhile (see kvctl \(command)), so nothing was written"
        : "\(error.code.rawValue): \(error.message)",
      status: CommandFailure.Status(error), cause: error.cause)
  }

  private func fileName(isJSON: Bool) -> String {
    let last = key.description.split(separator: "/").last ?? ""
    let safe = last.filter { $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) }
    let name = safe.suffix(64).drop { $0 == "." }
    return (name.isEmpty ? "value" : String(name))
      + (isJSON && !name.hasSuffix(".json") ? ".json" : "")
  }

  /// Why the new value is probably a mistake, as the end of a sentence.
  static func doubt(replacing old: Bytes, with new: Bytes) -> String? {
    guard !new.allSatisfy({ $0 == 0x0a }) else { return "is empty" }
    guard JSONDocument.isValid(old) else { return nil }
    return new.starts(with: [0xef, 0xbb, 0xbf])
      ? "is not valid JSON: it begins with a byte-order mark"
      : JSONDocument.syntaxError(in: new).map { "is not valid JSON: \($0)" }
  }
}
