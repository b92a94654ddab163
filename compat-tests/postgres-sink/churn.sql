-- A script for pgbench: rows come, change, get another key and go. Only one client at a time runs it.
\set id random(1, 40)
\set other random(1, 40)
\set kind random(0, 3)
begin;
select pg_advisory_xact_lock(0);
select put_everything(:id, :kind);
update everything set yes = not yes where id = :other;
select put_document(:other) where :kind = 0;
update documents set edits = edits + 1 where id = :id;
update documents set id = :other where id = :id and not exists (select from documents where id = :other);
delete from documents where id = :other and :kind = 1 and :id < 20;
end;
