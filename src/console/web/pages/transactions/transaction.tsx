import { Page } from "../../kit/layout.js"

export function TransactionPage({ name }: { readonly name: string }) {
  return <Page title={name} />
}
