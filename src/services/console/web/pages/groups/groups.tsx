/** The page with all groups. */
import { Page } from "../../kit/layout.js"
import { GroupTable } from "./group-table.js"

export function GroupsPage() {
  return (
    <Page title="Groups">
      <GroupTable />
    </Page>
  )
}
