/** The ACLs that apply to one resource: those with its name, with a prefix of its name, and with `*`. */
import type { Resource } from "../../../shared/security.js"
import { refreshMs, useCall } from "../../kit/api.js"
import { Command, useOttla } from "../../kit/command.js"
import { Empty } from "../../kit/layout.js"
import { option } from "../groups/kafka-tool.js"
import { AclTable } from "./acl-table.js"
import { AddAcls } from "./add-acls.js"
import { Listed } from "./listed.js"

export function ResourceAcls({ type, name }: Resource & { readonly type: "topic" }) {
  const result = useCall("security.acls", { resource: { type, name } }, refreshMs)
  const empty = (
    <Empty title={`No ACL applies to this ${type}`}>
      <p>Usually only super users can use it then. To let a user consume:</p>
      <Command
        line={useOttla()(["acl", "allow"], ["alice"], ["--consumer", option(type, name), "--group", "my-group"])}
      />
    </Empty>
  )
  return (
    <Listed result={result} what="ACLs" needs="describe">
      {(listing) => (
        <AclTable listing={listing} empty={empty} tools={<AddAcls isAllowed={listing.mayChange} topic={name} />} />
      )}
    </Listed>
  )
}
