import { noticeOf } from '../../../notices/notice.ts'
import { type Catalog, namesOfColumn } from './catalog.ts'
import { captures } from './settings.ts'
import { Table, type TableContext } from './table.ts'
import type { ListedTable } from './tables.ts'

/** Throws if a mask cannot hide its column, and warns of one that hides nothing. */
export async function checkMasks(
  catalog: Catalog,
  context: TableContext,
  all: readonly ListedTable[],
): Promise<void> {
  const { settings, warn } = context
  let unmatched = settings.masks.flatMap(({ columns }) => columns)
  if (unmatched.length === 0) return
  for (const listed of all.filter((table) => captures(settings, table))) {
    const { description } = new Table(await catalog.describe(listed), context)
    const names = description.columns.flatMap((column) => namesOfColumn(description, column))
    unmatched = unmatched.filter((pattern) => !names.some((name) => pattern.matches(name)))
  }
  for (const { text: subject } of unmatched) {
    const notice = noticeOf('missing-column', {
      subject,
      text: `No column matches the mask for ${subject}, as SCHEMA.TABLE.COLUMN.`,
      choices: ['Correct the mask. Records that are in the topic already stay unmasked.'],
      until: 'the connector starts with a mask that matches a column',
      isRechecked: true,
    })
    warn(notice)
  }
}
