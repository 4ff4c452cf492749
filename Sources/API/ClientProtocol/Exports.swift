// Commands and replies contain addresses, so every user of them needs their model.
@_exported public import AddressModel
