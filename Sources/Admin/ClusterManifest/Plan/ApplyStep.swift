internal import AddressDefinition
internal import ClientProtocol
internal import KeyValueClient
internal import NetworkTypes

/// One atomic write of a plan.
package struct ApplyStep {
  enum Operation: Equatable {
    /// Both definitions omit backend drains. Those in force at the time of the write are kept.
    indirect case define(ServiceAddressDefinition, replacing: ServiceAddressDefinition?)
    case removeAddress(String)
    case addRole(String)
    case removeRole(String)
    case permit(role: String, Permission)
    case forbid(role: String, KeyRange)
    case addUser(String, roles: [String])
    case removeUser(String)
    case grant(role: String, user: String)
    case revoke(role: String, user: String)
    /// Sets a quota, or removes it if the new one has no limits.
    case quota(Quota, replacing: Quota?)
  }

  let operation: Operation
  let line: Int?

  init(_ operation: Operation, line: Int? = nil) { (self.operation, self.line) = (operation, line) }

  private var parts: (action: String, kind: String, name: String, detail: String?) {
    switch operation {
    case .define(let new, let old): (old == nil ? "add" : "change", "address", new.address, nil)
    case .removeAddress(let address): ("remove", "address", address, nil)
    case .addRole(let name): ("add", "role", name, nil)
    case .removeRole(let name): ("remove", "role", name, nil)
    case .permit(let name, let permission):
      ("change", "role", name, "permit \(permission.access.text) on \(permission.range.summary)")
    case .forbid(let name, let range): ("change", "role", name, "forbid \(range.summary)")
    case .addUser(let name, let roles):
      ("add", "user", name, roles.isEmpty ? nil : "grant " + roles.joined(separator: ", "))
    case .removeUser(let name): ("remove", "user", name, nil)
    case .grant(let role, let name): ("change", "user", name, "grant \(role)")
    case .revoke(let role, let name): ("change", "user", name, "revoke \(role)")
    case .quota(let quota, let old):
      (
        quota.isUnlimited ? "remove" : old == nil ? "add" : "change", "quota",
        quota.prefix.quotedPrefix, nil
      )
    }
  }

  private var fields: [DefinitionChange] {
    if case .quota(let new, let old) = operation, !new.isUnlimited {
      return zip(old?.fields ?? Quota(prefix: []).fields, new.fields).filter {
        $0.value != $1.value
      }
      .map { DefinitionChange(balancer: nil, field: $1.name, old: $0.value, new: $1.value) }
    }
    guard case .define(let new, let old) = operation else { return [] }
    return (old ?? ServiceAddressDefinition(new.address)).differences(to: new)
  }

  var summary: String {
    "\(parts.action) \(parts.kind) \(parts.name)" + (parts.detail.map { ": " + $0 } ?? "")
  }

  package var lines: [String] {
    [summary]
      + fields.flatMap { change in
        let name = (change.balancer.map { "balancer \($0) " } ?? "") + change.field
        return [("-", change.old), ("+", change.new)].compactMap { sign, value in
          value.map { "  \(sign) \(name): \($0)" }
        }
      }
  }

  var node: ManifestNode {
    func members(_ texts: KeyValuePairs<String, String?>) -> [ManifestNode.Member] {
      texts.map { key, text in (key, ManifestNode(text.map { .text($0) } ?? .null)) }
    }
    let changes = fields.map {
      members([
        "balancer": $0.balancer?.description, "field": $0.field, "old": $0.old, "new": $0.new,
      ])
    }
    let (action, kind, name, detail) = parts
    return ManifestNode(
      .mapping(
        members(["action": action, "kind": kind, "name": name, "detail": detail])
          + [("fields", ManifestNode(.list(changes.map { ManifestNode(.mapping($0)) })))]))
  }
}
