/** The page with all groups. */
import { Page } from "../../kit/layout.js"
import { LetterWarning } from "../queues/letter-warning.js"
import { GroupTable } from "./group-table.js"

export function GroupsPage() {
  return (
    <Page title="Groups">
      <LetterWarning />
      <GroupTable />
    </Page>
  )
}
