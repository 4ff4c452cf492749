import ClientProtocol

/// Every kind of command. Exhaustive switches here and in `MaxSizeCommandGenerator` make a new
/// command fail to compile until the tests generate it.
enum CommandKind: CaseIterable {
  case put, putFor, add, delete, transaction, compact, raiseRevision, release, settle, quota
  case openSession, renewSession, closeSession
  case grantLease, renewLeases, revokeLease, expireLeases
  case defineService, removeService, moveService, drainNode, revokeService, assignService
  case redefineService, confirmService, pinService, resumeService, electService
  case enable, disable, addUser, setPassword, removeUser, grantRole, revokeRole
  case addRole, removeRole, permit, forbid, rotatePassword, renewToken

  static func all(in operation: Command.Operation) -> [CommandKind] {
    switch operation {
    case .put: [.put]
    case .putFor: [.putFor]
    case .add: [.add]
    case .delete: [.delete]
    case .transaction: [.transaction]
    case .compact: [.compact]
    case .raiseRevision: [.raiseRevision]
    case .release: [.release]
    case .settle: [.settle]
    case .quota: [.quota]
    case .session(.open): [.openSession]
    case .session(.renew): [.renewSession]
    case .session(.close): [.closeSession]
    case .lease(.grant): [.grantLease]
    case .lease(.renew): [.renewLeases]
    case .lease(.revoke): [.revokeLease]
    case .lease(.pass): [.expireLeases]
    case .service(.define): [.defineService]
    case .service(.remove), .service(.removeVersion): [.removeService]
    case .service(.move): [.moveService]
    case .service(.drain): [.drainNode]
    case .service(.revoke): [.revokeService]
    case .service(.pass): [.assignService]
    case .service(.redefine): [.redefineService]
    case .service(.pin): [.pinService]
    case .service(.confirm): [.confirmService]
    case .service(.resume): [.resumeService]
    case .service(.segment): [.electService]
    case .auth(let changes): changes.map(kind)
    }
  }

  private static func kind(of change: AuthChange) -> CommandKind {
    switch change {
    case .enable: .enable
    case .disable: .disable
    case .addUser: .addUser
    case .setPassword: .setPassword
    case .removeUser: .removeUser
    case .grant: .grantRole
    case .revoke: .revokeRole
    case .addRole: .addRole
    case .removeRole: .removeRole
    case .permit: .permit
    case .forbid: .forbid
    case .rotatePassword: .rotatePassword
    case .renewToken: .renewToken
    }
  }
}
