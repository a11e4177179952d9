import { Page } from "../../kit/layout.js"

export function SecurityPage() {
  return <Page title="Security" />
}
