import { Page } from "../../kit/layout.js"

export function TransactionsPage() {
  return <Page title="Transactions" />
}
