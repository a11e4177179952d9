import { Page } from "../../kit/layout.js"

export function OverviewPage() {
  return <Page title="Overview" />
}
