-- Beside the tables of pgbench: one with every type that the source knows, and one with TOAST values.
create extension hstore;
-- Few rows then make a table large enough for a snapshot that goes on where it was interrupted.
alter table pgbench_accounts set (fillfactor = 10);
alter table pgbench_history set (fillfactor = 10);
create type mood as enum ('sad', 'very, very glad');
create domain price as numeric(8, 2);

create table everything (
  id bigint primary key, small smallint, big bigint, single real, double float8,
  fixed numeric(30, 6), free numeric, cost price, cash money, yes boolean,
  plain text, limited varchar(20), padded char(5), bytes bytea, doc json, docb jsonb, page xml,
  uid uuid, feeling mood, pairs hstore, one bit, ten bit(10),
  day date, clock time, clock3 time(3), zoned timetz, stamp timestamp, stamp3 timestamp(3),
  instant timestamptz, span interval,
  host inet, mac macaddr, numbers int8range, moments tstzrange, place point,
  ints int[], bigs bigint[], texts text[], fixeds numeric(6, 2)[], days date[], stamps timestamp[],
  uids uuid[], docs jsonb[], feelings mood[]
);

create table documents (id bigint primary key, edits int, body text not null, bytes bytea, words text[]);
alter table documents
  alter body set storage external, alter bytes set storage external, alter words set storage external;

-- The four kinds of rows: usual, at the upper ends, at the lower ends, and empty.
create function put_everything(n bigint, kind bigint) returns void language plpgsql as $$
begin
  delete from everything where id = n;
  if kind = 0 then
    insert into everything values (
      n, 1, 9007199254740993 + n, 1.1, 0.1 + n, n / 7.0, 1.500, 12.3, 1234567.89, true,
      e'tab\t line\n back\\slash "quoted" NULL {a,b} é 😀', 'ü', 'ab', '\x00ff5c0a',
      '{"b": 1,  "a": 12345678901234567890.10}', '{"b": [12345678901234567890.10]}', '<a>b</a>',
      md5(n::text)::uuid, 'very, very glad', 'a=>1, "b \"c"=>NULL', '1', '1000000011',
      '2024-02-29', '23:59:59.999999', '01:02:03.456', '01:02:03.4+00',
      '2024-03-31 02:30:00.123456', '2024-03-31 02:30:00.123', '2024-10-27 02:30:00.1234+02',
      '3 days 04:05:06.000007', '192.0.2.1/24', '08:00:2b:01:02:03', '[1,9007199254740993)',
      '[2020-01-01 10:00+02,)', '(1.5,-2)', '{1,NULL}', '{9223372036854775807}',
      array['a,b', 'q"\', 'NULL', null, ''], '{1.5,NULL}', '{2020-01-02}',
      '{2020-01-02 03:04:05.123456}', array[md5('a')::uuid], array['{"a": "b"}'::jsonb], '{sad}');
  elsif kind = 1 then
    insert into everything (id, small, big, single, double, fixed, free, day, stamp, stamp3, instant)
    values (
      n, 32767, 9223372036854775807, 'Infinity', 1.7976931348623157e308,
      999999999999999999999999.999999, 12345678901234567890.0000000000000000001,
      'infinity', 'infinity', 'infinity', 'infinity');
  elsif kind = 2 then
    insert into everything (
      id, small, big, single, double, fixed, free, plain, bytes, docb, ten, day, stamp, stamp3,
      instant, span, ints)
    values (
      n, -32768, -9223372036854775808, 'NaN', 5e-324, -0.000128, -100, '', '', 'null', '0000000000',
      '0044-03-15 BC', '1969-12-31 23:59:59.999999', '-infinity', '0044-03-15 12:00+00 BC',
      '-1 day -00:00:01.25', '{}');
  else
    insert into everything (id) values (n);
  end if;
end $$;

create function put_document(n bigint) returns void language sql as $$
  insert into documents
  select n, 0, body, body::bytea, array[body] from repeat(md5(random()::text), 100) as body
  on conflict (id) do update set body = excluded.body
$$;
