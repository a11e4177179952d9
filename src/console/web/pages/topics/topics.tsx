import { Page } from "../../kit/layout.js"

export function TopicsPage() {
  return <Page title="Topics" />
}
