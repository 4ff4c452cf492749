package import ClientProtocol
package import JSONText

extension JSONWriter {
  package mutating func writeMembers(of author: RevisionAuthor) {
    name("user")
    if case .user(let user, let isRemoved) = author {
      value(user)
      if isRemoved { member("user_removed", true) }
    } else {
      null()
      if author == .leaseExpiry { member("lease_expired", true) }
    }
  }
}
