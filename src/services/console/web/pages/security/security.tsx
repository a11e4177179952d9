/** The page for users, ACLs and quotas. */
import { Page, Tabs } from "../../kit/layout.js"
import { Acls } from "./acls.js"
import { Quotas } from "./quotas.js"
import { Users } from "./users.js"

export function SecurityPage() {
  return (
    <Page title="Security">
      <Tabs tabs={{ Users: () => <Users />, ACLs: () => <Acls />, Quotas: () => <Quotas /> }} />
    </Page>
  )
}
