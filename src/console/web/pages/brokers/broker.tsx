import { Page } from "../../kit/layout.js"

export function BrokerPage({ name }: { readonly name: string }) {
  return <Page title={name} />
}
