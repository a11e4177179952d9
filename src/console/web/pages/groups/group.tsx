import { Page } from "../../kit/layout.js"

export function GroupPage({ name }: { readonly name: string }) {
  return <Page title={name} />
}
