import { Page } from "../../kit/layout.js"

export function GroupsPage() {
  return <Page title="Groups" />
}
