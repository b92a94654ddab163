-- What the stream finds. Each paragraph is a transaction.
select fill(100);

delete from required where id = 1;
delete from defaults where id = 1;

insert into orders values ('eu', 3, 'three', 's');
update orders set note = 'changed' where id = 1;
update orders set id = 20 where id = 2;
delete from orders where id = 3;

update whole set note = 'changed';
update whole set id = 2;
delete from whole;

update toasted set note = 'changed';
update toasted set id = 2;

update keyless set b = 'changed' where a = 2;
delete from keyless where a = 1;
insert into appended values (2);

update uniques set c = 2;
update uniques set b = 'two';
delete from uniques;

update indexed set c = 2;

insert into computed (id, b) values (2, 'two');

alter table changing add c int default 7, drop b;
insert into changing values (2, 'two');
alter table changing rename a to renamed;
update changing set renamed = 'changed' where id = 1;

insert into parted values (3, '2019-06-01', 'moves');
update parted set day = '2022-01-01' where id = 3;

truncate orders, appended;

create table later (id int primary key, note text not null);
insert into later values (1, 'one');

update "Odd one"."1 tä$ble-x" set "a.b" = 'changed';

update masked set id = 4 where id = 1;
update masked set tiny = 'p' where id = 2;
