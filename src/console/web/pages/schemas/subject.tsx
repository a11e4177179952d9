import { Page } from "../../kit/layout.js"

export function SubjectPage({ name }: { readonly name: string }) {
  return <Page title={name} />
}
