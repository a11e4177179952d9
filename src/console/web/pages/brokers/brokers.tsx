import { Page } from "../../kit/layout.js"

export function BrokersPage() {
  return <Page title="Brokers" />
}
