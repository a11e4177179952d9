export function GroupCharts({ group }: { readonly group: string }) {
  return <p>{group}</p>
}
