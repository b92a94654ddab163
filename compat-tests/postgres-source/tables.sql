-- What the snapshot finds. The function `fill` writes the same values again for the stream.
create extension hstore;
create extension citext;
create extension ltree;
create type mood as enum ('sad', 'ok', 'very, very glad');
create type pair as (a int, b text);
create domain price as numeric(8, 2);
create domain code as varchar(5) not null default 'none';
create domain amount as price;
create domain moment as timestamp(3);

create table numbers (
  id int primary key, small smallint, big bigint, single real, double float8, fixed numeric(12, 3),
  whole numeric(30), free numeric, cash money, yes boolean, object oid
);
create table special (id int primary key, single real, double float8, fixed numeric(5, 1), free numeric);
create table texts (
  id int primary key, plain text, limited varchar(20), padded char(5), letter "char",
  bytes bytea, doc json, docb jsonb, page xml, uid uuid, caseless citext, tree ltree, pairs hstore,
  words tsvector, feeling mood
);
create table bits (id int primary key, one bit, ten bit(10), some_ varbit(20), free varbit);
create table times (
  id int primary key, day date, clock time, clock3 time(3), clock0 time(0), zoned timetz,
  stamp timestamp, stamp3 timestamp(3), stamp0 timestamp(0), instant timestamptz,
  instant2 timestamptz(2), instant0 timestamptz(0), span interval
);
create table far (id int primary key, day date, stamp timestamp, stamp3 timestamp(3), instant timestamptz);
create table networks (
  id int primary key, host inet, net cidr, mac macaddr, mac8 macaddr8, r4 int4range, r8 int8range,
  rn numrange, rd daterange, rt tsrange, rz tstzrange
);
create table shapes (id int primary key, p point, b box, s lseg, w path, g polygon, c circle, l line);
create table arrays (
  id int primary key, smalls smallint[], ints int[], bigs bigint[], texts text[], limited varchar(9)[],
  padded char(2)[], yes boolean[], singles real[], doubles float8[], fixed numeric(6, 2)[], free numeric[],
  days date[], clocks time[], zoned timetz[], stamps timestamp[], stamps3 timestamp(3)[],
  instants timestamptz[], uids uuid[], docs jsonb[], bytes bytea[], feelings mood[], hosts inet[],
  ranges int4range[], objects oid[], trees ltree[], caseless citext[]
);
create table domains (id int primary key, cost price, short code, total amount, at moment);
create table unknown (
  id int primary key, two pair, place pg_lsn, query tsquery, many int4multirange, spans interval[],
  twos pair[], costs price[]
);
create table defaults (
  id bigserial primary key, counted int generated always as identity, small smallint default -3,
  big bigint not null default 9007199254740993, double float8 default 1.5, fixed numeric(6, 2) default 1.5,
  free numeric default 2.50, yes boolean not null default true, plain text default 'it''s',
  made text default md5('a'), nothing varchar(3) default null, doc jsonb default '{"a": 1}',
  uid uuid default gen_random_uuid(), day date default '2020-02-03', today date default current_date,
  clock time default '01:02:03', stamp timestamp default now(), fixed_stamp timestamp default '2020-01-02 03:04:05.6',
  instant timestamptz not null default now(), fixed_instant timestamptz default '2020-01-02 03:04:05+02',
  span interval default '1 day 2 hours', feeling mood default 'ok', ints int[] default '{}',
  bytes bytea default '\x01', sum int default 1 + 2, one bit default '1', three bit(3) default '101',
  cash money default 1, host inet default '10.0.0.1'
);
create table required (
  id int primary key, small smallint not null, big bigint not null, double float8 not null,
  fixed numeric(6, 2) not null, free numeric not null, cash money not null, yes boolean not null,
  plain text not null, bytes bytea not null, doc jsonb not null, uid uuid not null, day date not null,
  clock time not null, zoned timetz not null, stamp timestamp not null, instant timestamptz not null,
  span interval not null, feeling mood not null, ints int[] not null, p point not null,
  pairs hstore not null, ten bit(10) not null, host inet not null
);

create function fill(n int) returns void language sql as $fill$
insert into numbers values
  (n + 1, 32767, 9223372036854775807, 1.1, 0.1, 123456789.125, 123456789012345678901234567890,
   12345678901234567890.000000000000000000100, 1234567.89, true, 4294967295),
  (n + 2, -32768, -9223372036854775808, -3.4e38, 1.7976931348623157e308, -0.128, -128, -100, -0.05, false, 0),
  (n + 3, 0, 9007199254740993, 1e-7, 5e-324, 0, 128, 0.00, 0, null, null),
  (n + 4, null, null, null, null, null, null, null, null, null, null);
insert into special values
  (n + 1, 'NaN', 'NaN', 'NaN', 'NaN'), (n + 2, 'Infinity', '-Infinity', 1, 'Infinity'),
  (n + 3, '-0', '-0', 1, '-Infinity');
insert into texts values
  (n + 1, e'tab\t line\n return\r back\\slash \\N "quoted" \b\f\x0b é 😀', 'ü', 'ab', 'x', '\x00ff5c0a',
   '{"b": 1,  "a": 12345678901234567890.10}', '{"b": 1, "a": [12345678901234567890.10]}', '<a>b</a>',
   'A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11', 'MiXed', 'a.b', 'a=>1, "b \"c"=>NULL, colour=>red, size=>9, z=>""', 'a fat cat', 'very, very glad'),
  (n + 2, '', '\N', '', 'y', '', 'null', '""', '', null, '', '', '', '', 'sad');
insert into texts (id) values (n + 3);
insert into bits values (n + 1, '1', '1000000011', '101', '1111111110'), (n + 2, '0', '0000000000', '', '0');
insert into times values
  (n + 1, '2024-02-29', '23:59:59.999999', '01:02:03.456', '01:02:03', '01:02:03.4+05:30',
   '2024-03-31 02:30:00.123456', '2024-03-31 02:30:00.123', '2024-03-31 02:30:00',
   '2024-10-27 02:30:00.1234+02', '2024-10-27 02:30:00.1-09:30', '2024-10-27 02:30:00+00',
   '1 year 2 months 3 days 04:05:06.5'),
  (n + 2, '1969-12-31', '00:00', '00:00', '00:00', '23:00-02', '1969-12-31 23:59:59.999999',
   '1969-12-31 23:59:59.999', '1900-01-01', '1900-01-01 00:00+00', '1969-12-31 23:59:59.99+00',
   '1970-01-01 00:00+00', '-1 month +2 days -00:00:01.25'),
  (n + 3, '9999-12-31', '12:00', null, null, '00:00+00', '9999-12-31 23:59:59.999999', null, null,
   '9999-12-31 23:59:59.999999+00', null, null, '0');
insert into times (id, clock, clock3, zoned) values (n + 4, '24:00', '24:00', '24:00+00');
insert into far values
  (n + 1, 'infinity', 'infinity', 'infinity', 'infinity'), (n + 2, '-infinity', '-infinity', '-infinity', '-infinity'),
  (n + 3, '0044-03-15 BC', '0044-03-15 12:00:00.5 BC', '0044-03-15 12:00 BC', '0044-03-15 12:00+00 BC'),
  (n + 4, '0001-01-01', '0001-01-01', '1582-10-10', '0001-01-01 00:00+00'),
  (n + 5, '20000-01-01', '20000-01-01', '20000-01-01', '20000-01-01 00:00+00');
insert into networks values
  (n + 1, '192.0.2.1/24', '2001:db8::/32', '08:00:2b:01:02:03', '08:00:2b:01:02:03:04:05', '[1,5]', '(,9007199254740993)',
   '[1.5,2.50)', '[2020-01-01,infinity)', '[2020-01-01 10:00,2020-01-02)', '[2020-01-01 10:00+02,)'),
  (n + 2, '::1', null, null, null, 'empty', null, null, null, null, null);
insert into shapes values
  (n + 1, '(1.5,-2)', '(0,0),(1,2)', '(0,0),(1,1)', '[(0,0),(1,1),(2,0)]', '(0,0),(1,1),(2,0)', '<(1,2),3>', '{1,-1,0}');
insert into arrays values
  (n + 1, '{1,NULL}', '[3:4]={1,-2}', '{9223372036854775807}', array['a,b', 'q"\', 'NULL', null, '', ' {x} '], '{a}',
   '{a}', '{t,f}', '{1.1}', '{0.1}', '{1.5,NULL}', '{1.50,100}', '{2020-01-02}', '{01:02:03.456}', '{01:02:03+02}',
   '{2020-01-02 03:04:05.123456}', '{2020-01-02 03:04:05.123}', '{2020-01-02 03:04:05.12+02}',
   '{a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11}', array['{"a": "b"}'::jsonb], array['\x005c'::bytea],
   '{ok,"very, very glad"}', '{192.0.2.1}', '{"[1,3)"}', '{7}', '{a.b}', '{Ab}');
insert into arrays (id, ints, texts) values (n + 2, '{}', '{}');
insert into domains values (n + 1, 1.5, 'abc', 2.5, '2020-01-02 03:04:05.678');
insert into unknown values (n + 1, (1, 'a b'), '1/A', 'a & b', '{[1,3)}', '{1 day}', array[(1, 'a')::pair], '{1.5}');
insert into defaults default values;
insert into defaults (small, plain, day) values (null, null, null);
insert into required values
  (n + 1, 1, 1, 1, 1, 1, 1, true, 'a', 'a', '1', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', '2020-01-01', '01:00',
   '01:00+00', '2020-01-01', '2020-01-01 00:00+00', '1 day', 'ok', '{1}', '(1,1)', 'a=>b', '1111100000', '::1');
$fill$;
select fill(0);

create table orders (region text, id int, note text, secret text, primary key (id, region));
insert into orders values ('eu', 1, 'one', 's'), ('us', 2, 'two', 's');
create table whole (id int primary key, note text, long text);
alter table whole replica identity full;
create table toasted (
  id int primary key, note text, long text, doc jsonb, bytes bytea, texts text[], ints int[],
  bigs bigint[], uids uuid[], pairs hstore
);
alter table toasted alter long set storage external, alter doc set storage external,
  alter bytes set storage external, alter texts set storage external, alter ints set storage external,
  alter bigs set storage external, alter uids set storage external, alter pairs set storage external;
alter table whole alter long set storage external;
insert into whole values (1, 'one', repeat('x', 3000));
insert into toasted values (
  1, 'one', repeat('x', 3000), to_jsonb(repeat('x', 3000)), repeat('x', 3000)::bytea, array[repeat('x', 3000)],
  array_fill(1, '{800}'), array_fill(1, '{400}'), array_fill('a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'::uuid, '{200}'),
  hstore('a', repeat('x', 3000))
);
create table keyless (a int, b text);
alter table keyless replica identity full;
insert into keyless values (2, 'two'), (1, 'one'), (1, 'one');
create table appended (a int);
insert into appended values (1);
create table uniques (a int not null, b text not null, c int);
create unique index uniques_b on uniques (b);
alter table uniques replica identity using index uniques_b;
insert into uniques values (1, 'one', 1);
create table indexed (id int primary key, b text not null unique, c int);
alter table indexed replica identity using index indexed_b_key;
insert into indexed values (1, 'one', 1);
create table computed (id int primary key, twice int generated always as (id * 2) stored, b text);
insert into computed (id, b) values (1, 'one');
create table changing (id int primary key, a text, b int);
insert into changing values (1, 'one', 1);
create table parted (id int, day date, note text, primary key (id, day)) partition by range (day);
create table parted_old partition of parted for values from (minvalue) to ('2020-01-01');
create table parted_new partition of parted for values from ('2020-01-01') to (maxvalue);
insert into parted values (1, '2019-01-01', 'old'), (2, '2021-01-01', 'new');
create table empty (id int primary key);
create schema "Odd one";
create table "Odd one"."1 tä$ble-x" ("The key" int primary key, "a.b" text, "2 ü" text);
insert into "Odd one"."1 tä$ble-x" values (1, 'one', 'two');
create table masked (
  id int primary key, stars text, first text, short varchar(9) not null, second text, cut text,
  tiny varchar(3), bytes bytea
);
insert into masked values (1, 'a', 'bä€😀', 'c', 'dä😀', 'efghi', 'j', 'klmno'),
  (2, null, null, '', null, null, null, null), (3, '', repeat('x', 70000), '', '', 'ä😀b', '', '');

create table signals (id text primary key, type text not null, data text);

create table the_end (id int primary key);
insert into the_end values (1);
