// Expressions over the rows of `SAMPLES`. A test of the translation demands one for each function.

export const COLUMNS = `n INT, i INT, j INT, d DOUBLE, m DECIMAL(10, 2), s STRING, b BOOLEAN,
  t TIMESTAMP(3), js STRING, ar ARRAY<INT>, r ROW<Inner INT>, mp MAP<STRING, INT>`

export const SAMPLES = [
  {
    n: 0,
    i: 7,
    j: 2,
    d: 2.5,
    m: 2.75,
    s: 'Hello World',
    b: true,
    t: '2024-01-07 03:04:05.678',
    js: '{"a":"x","o":{}}',
    ar: [3, 1],
    r: { Inner: 1 },
    mp: { a: 1 },
  },
  {
    n: 1,
    i: -7,
    j: 3,
    d: -3.5,
    m: -1.25,
    s: ' éa,b ',
    b: false,
    t: '2024-12-31 23:59:59',
    js: '{"a":null}',
    ar: [5],
    r: {},
    mp: {},
  },
  { n: 2 },
]

const list = (text: string) => text.trim().split(/\s*;\s+/)

export interface Cases {
  /** No warning, and the same results. */
  readonly same: readonly string[]
  /** A warning that it is rewritten, and the same results. Flink would give others by itself. */
  readonly rewritten: readonly string[]
  /** A warning, and other results or an error. */
  readonly different: readonly string[]
}

export const SCALARS: Cases = {
  same: list(`
    i / j; i // j; i % j; m % j; d / j; m * m; -i + 1; - -i; i - (j - 1); i != j; i == 7; i ** 2;
    i ^ 2; 1_000 + .5 + 1e2; NOT b AND i > 0 OR j = 3; (i > 0) = b; abs(i); sign(i); ceil(d);
    ceiling(m); floor(d); round(d / 3, 2); round(m, 1); trunc(d); mod(i, j); power(i, 2); pow(i, 2);
    sqrt(j); exp(d); ln(j); log(2, j); log10(j); log2(j); sin(d); cos(d); tan(d); cot(d);
    asin(d / 4); acos(d / 4); atan(d); atan2(d, j); sinh(d); cosh(d); tanh(d); degrees(d);
    radians(d); pi(); i::double; CAST(i AS TEXT); CAST(s AS VARCHAR(3)); CAST(d AS REAL);
    CAST(b AS STRING); CAST(m AS STRING); CAST(b AS INT); CAST(i AS BOOLEAN); t::date;
    CAST(m AS DECIMAL); s || i; 'a' || i + 1; concat(s, 'x'); concat(s, i); concat_ws('-', s, 'x');
    upper(s); lower(s); length(s); len(s); char_length(s); character_length(s); trim(s);
    trim(BOTH 'H' FROM s); trim(s, 'Hd'); trim(LEADING FROM s); ltrim(s, 'He'); rtrim(s);
    substring(s, 2, 3); substring(s FROM 2 FOR 3); substr(s, 2); left(s, 3); right(s, 4);
    lpad(s, 14, '*'); rpad(s, 4, '*'); replace(s, 'o', '0'); reverse(s); repeat(s, 2);
    position('a' IN s); instr(s, 'o'); strpos(s, 'o'); ascii(s); md5(s); sha1(s); sha256(s); hex(j);
    translate(s, 'lo', '01'); starts_with(s, 'He'); ends_with(s, 'ld'); contains(s, 'lo');
    split_part(s, ',', 2); split_index(s, ',', 1); string_split(s, ','); split(s, ',');
    regexp_matches(s, 'l+'); regexp_extract(s, '(l+)o', 1); regexp_replace(s, 'o', '0');
    s LIKE 'H_llo%'; s NOT ILIKE 'h%'; s || '%' LIKE 'H%!%' ESCAPE '!'; 'it''s'; coalesce(i, 0);
    ifnull(s, 'none'); nullif(i, 7); if(b, 'a', 'bcd'); CASE i WHEN 7 THEN 'a' ELSE 'bcd' END;
    i IN (7, 8); i NOT BETWEEN 1 AND 7; i IS DISTINCT FROM 7; b IS NOT TRUE; i IS NULL; i = '7';
    b = 'true'; m > '1.5'; t > '2024-06-01T00:00:00'; t > DATE '2024-06-01';
    TIMESTAMP '2024-01-01 10:00'; year(t); quarter(t); month(t); week(t); day(t); dayofmonth(t);
    dayofyear(t); isodow(t); hour(t); minute(t); second(t); extract(hour FROM t);
    date_part('month', t); date_trunc('hour', t); date_trunc('quarter', t); floor(t TO MINUTE);
    t + INTERVAL 500 SECOND; t - INTERVAL '5 seconds'; t + INTERVAL '5' MILLISECOND;
    t + INTERVAL '1' WEEK; t + INTERVAL '2' MONTH; t + INTERVAL 10 YEAR; t + INTERVAL '200' DAY;
    t + INTERVAL (i) MINUTE; t + i * INTERVAL '1' SECOND; DATE '2024-01-01' + INTERVAL 1 HOUR;
    strftime(t, '%d.%m.%y at %H:%M:%S.%g'); date_format(t, 'yyyy-MM-dd HH:mm');
    date_diff('hour', TIMESTAMP '2024-01-01 00:30:00', t); datediff('millisecond', t, t);
    date_sub('hour', TIMESTAMP '2024-01-01 00:30:00', t);
    timestampdiff(MINUTE, TIMESTAMP '2024-01-01 00:30:00', t); timestampadd(HOUR, i, t);
    epoch_ms(t); epoch_ms(j); to_timestamp_ltz(j, 3); to_timestamp('2024-01-01 10:00:00');
    to_date('2024-01-01'); from_unixtime(j); unix_timestamp('2024-01-01 10:00:00'); now() > t;
    proctime() > t; json_value(js, '$.a'); ar[1]; [i, j]; len(ar); array_length(ar);
    cardinality(mp); array_contains(ar, 3); list_contains(ar, 3); array_reverse(ar);
    array_slice(ar, 1, 1); r.inner; mp['a']; log(j); rand() < 1; random() < 1; regexp(s, 'l+');
    m::numeric; regexp_replace(s, 'o', '0', 'g'); to_timestamp(j);
    to_timestamp(strftime(t, '%Y-%m-%dT%H:%M:%SZ')); t + INTERVAL '1 2:03:04.5' DAY TO SECOND;
    convert_tz(date_format(t, 'yyyy-MM-dd HH:mm:ss'), 'America/New_York', 'GMT+05:30');
    convert_tz('2024-10-27 02:30:00', 'Europe/Berlin', 'UTC'); convert_tz(s, 'UTC', 'UTC');
    date_format(t, 'YYYY-ww'); str_to_map(s); str_to_map('a:1|b|a:2:3|', '[|]', ':');
    current_watermark(w); m / 7.0; round(m / 2, 2); i / 3.0
  `),
  rewritten: list(`
    CAST(m AS INT); CAST(d AS INT); CAST(2.7 AS INT); greatest(i, 1); least(i, j, 1);
    dayofweek(t); extract(dow FROM t); extract(epoch FROM t); epoch(t); millisecond(t)
  `),
  different: list(`
    CAST(d * 1e10 AS STRING); CAST(t AS STRING); CAST(t AS TIME); CAST(CAST(m AS STRING) AS INT);
    TRY_CAST(replace(strftime(t, '%Y-%m-%d %H:%M:%S'), ' ', 'T') AS TIMESTAMP); d % j; i & j;
    t::date - DATE '2024-01-01'; s SIMILAR TO 'H%'; s[1]; ar[-1]; substr(s, 0, 3); left(s, -2);
    chr(300); url_encode(s); url_decode('a+b'); js ->> 'o'; json_extract_string(js, '$.o');
    json_exists(js, '$.a'); array_position(ar, 1); array_append(ar, 1); array_concat(ar, ar);
    date_trunc('week', t); levenshtein(s, 'x')
  `),
}

export const AGGREGATES: Cases = {
  same: list(`
    count(); count(i); count(DISTINCT i); count(*) FILTER (b); count_if(b); countif(b); sum(j);
    sum(DISTINCT j); sum(2147483647 + 0 * n); sum(m); sum(b); min(s); max(t); avg(d); mean(d);
    bool_and(b); bool_or(b); stddev(d); stddev_samp(d); var_pop(d); var_samp(d); variance(d);
    median(d); quantile_cont(d, 0.9); string_agg(s, '-'); listagg(s); array_agg(n); list(n);
    first_value(i); last_value(i); any_value(i); avg(n * n * 1.0); avg(m)
  `),
  rewritten: list('avg(j); stddev_pop(j); approx_count_distinct(i)'),
  different: list(`
    last(i); first(nullif(i, 7)); arg_max(s, i); corr(d, i); string_agg(s, '-' ORDER BY i)
  `),
}
