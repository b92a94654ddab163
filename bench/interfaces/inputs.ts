// The records of all rows: orders with items, an address, and a note that is text or null.
import { ordersOf } from '../orders.ts'

const NOTES = [
  null,
  'Leave it with the neighbour, please',
  null,
  'Für Renée Müller, 3. Stock',
  'Ring "Novák" twice\nthen wait',
  null,
  'A gift 🎁, so no invoice',
]

export const orders = (count: number) =>
  ordersOf(count).map((order, at) => ({ ...order, note: NOTES[at % NOTES.length] ?? null }))

export const orderLines = (count: number) => orders(count).map((order) => JSON.stringify(order))

/** For tables. Each has the first item of its order. */
export const flatOrders = (count: number) =>
  orders(count).map(({ customer, createdAt, status, items, note }, id) => ({
    id,
    customer,
    placed: createdAt,
    status,
    ...items[0]!,
    note,
  }))

export const ORDERS_TABLE = `(id bigint primary key, customer text, placed timestamptz, status text,
  sku text, quantity integer, price numeric(10, 2), note text)`

const linesOf = (lines: readonly string[]) => `${lines.join('\n')}\n`

function csvField(value: unknown): string {
  const text = String(value ?? '')
  return /[",\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text
}

/** The text of each kind of file, by the end of its name. */
export const FILES = {
  jsonl: (count: number) => linesOf(orderLines(count)),
  'flat.jsonl': (count: number) => linesOf(flatOrders(count).map((row) => JSON.stringify(row))),
  csv: (count: number) => {
    const rows = flatOrders(count)
    const fields = [Object.keys(rows[0]!), ...rows.map(Object.values)]
    return linesOf(fields.map((row) => row.map(csvField).join(',')))
  },
}

const avroRecord = (name: string, fields: object) => ({
  type: 'record',
  name,
  fields: Object.entries(fields).map(([name, type]) => ({ name, type })),
})

export const avroSchema = (name = 'Order') =>
  avroRecord(name, {
    id: 'string',
    customer: 'string',
    createdAt: 'string',
    status: 'string',
    payment: 'string',
    items: {
      type: 'array',
      items: avroRecord('Item', { sku: 'string', quantity: 'int', price: 'double' }),
    },
    address: avroRecord('Address', { city: 'string', postalCode: 'string' }),
    note: ['null', 'string'],
  })

/** The text of each kind of schema, by the end of its file's name. */
export const SCHEMAS = {
  avsc: JSON.stringify(avroSchema()),
  proto: `syntax = "proto3";
message Order {
  string id = 1;
  string customer = 2;
  string createdAt = 3;
  string status = 4;
  string payment = 5;
  repeated Item items = 6;
  Address address = 7;
  optional string note = 8;
}
message Item { string sku = 1; int32 quantity = 2; double price = 3; }
message Address { string city = 1; string postalCode = 2; }
`,
}
