/* What each command of Redis answers, and which keys it writes. The answers are those of Redis 7.0,
 * of Valkey for IFEQ and DELIFEQ, and of Redis 8 for DELEX. */
#include "tests/unit/core/redis_scene.h"

static void set_obeys_its_conditions(void **state)
{
    expect("SET a 1 XX;SET a 1 IFEQ ;GET a", "$-1 $-1 $-1", "");
    expect("set a 1 nx nx", "+OK", "a");
    expect("SET a 2 NX;SETNX a 2;SET a 2 NX GET;SET a 2 IFEQ 3", "$-1 :0 $1 1 $-1", "");
    expect("SET a 1", "+OK", "a");
    expect("SET a 2 IFEQ 1;SET a 3 XX GET;GETSET a 4;GETDEL a", "+OK $1 2 $1 3 $1 4", "a");
    expect("GETDEL a;SETNX b 1;GETSET c 1", "$-1 :1 $-1", "bc");
    expect("SET a 1 NX XX;SET a 1 IFEQ;SET a 1 PERSIST", SYNTAX " " SYNTAX " " SYNTAX, "");
    expect("SET a 1 EX 1 PX 1;SET a 1 KEEPTTL EX 1;SET a 1 EX", SYNTAX " " SYNTAX " " SYNTAX, "");
}

static void set_replaces_any_type_unless_it_reads(void **state)
{
    run("HSET a f 1");
    expect("SET a 1 GET;SET a 1 IFEQ 1:f,1:1,", WRONGTYPE " " WRONGTYPE, "");
    expect("GET a;MGET a;SET a 1 NX", WRONGTYPE " *1 $-1 $-1", "");
    expect("SET a 1;TYPE a", "+OK +string", "a");
}

static void set_gives_keeps_or_drops_the_time(void **state)
{
    expect("SET a 1 EX 1 EX 5;PTTL a;SET a 2 KEEPTTL;PTTL a", "+OK :5000 +OK :5000", "a");
    expect("SET a 3;TTL a;SETEX a 2 x;PTTL a;PSETEX a 7 y;PTTL a", "+OK :-1 +OK :2000 +OK :7", "a");
    expect("SET a 1 EXAT 1001;PTTL a;SET a 1 PXAT 1000000;TTL a", "+OK :1000 +OK :-2", "a");
    expect("SET a 1 EX 0", "-ERR invalid expire time in 'set' command", "");
    expect("PSETEX a 9223372036854775807 1", "-ERR invalid expire time in 'psetex' command", "");
    expect("SETEX a x 1", NO_INTEGER, "");
}

static void getex_writes_only_for_a_new_time(void **state)
{
    expect("GETEX a EX 0;GETEX a KEEPTTL;GETEX a NX", "$-1 " SYNTAX " " SYNTAX, "");
    run("SET a x");
    expect("GETEX a;GETEX a PERSIST", "$1 x $1 x", "");
    expect("GETEX a EX 0", "-ERR invalid expire time in 'getex' command", "");
    expect("GETEX a PX 9;PTTL a", "$1 x :9", "a");
    expect("GETEX a PERSIST;PTTL a", "$1 x :-1", "a");
    expect("GETEX a EXAT 1;EXISTS a", "$1 x :0", "a");
}

static void deletes_obey_their_conditions(void **state)
{
    run("MSET a 1 b 1 c 1;SADD d x");
    expect("DELIFEQ a 2;DELEX a IFEQ 2;DELEX a IFNE 1", ":0 :0 :0", "");
    expect("DELIFEQ d x", WRONGTYPE, "");
    expect("DELEX d IFEQ x", "-ERR Key should be of string type if conditions are specified", "");
    expect("DELEX a IFEQ", "-ERR wrong number of arguments for 'delex' command", "");
    expect("DELEX a IF 1", "-ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE", "");
    expect("DELEX a IFDEQ 1", "-ERR quoit has no digests of values; use IFEQ or IFNE", "");
    expect("DELIFEQ a 1;DELEX b IFEQ 1;DELEX c IFNE 2;DELEX d", ":1 :1 :1 :1", "abcd");
    expect("DELIFEQ a ;DELEX a IFNE 1;DEL a", ":0 :0 :0", "");
}

static void commands_on_many_keys_count_as_redis_does(void **state)
{
    expect("MSET a 1 b 2 a 3;MGET a c b", "+OK *3 $1 3 $-1 $1 2", "ab");
    expect("MSETNX c 1 a 1;EXISTS a a c", ":0 :2", "");
    expect("MSETNX c 1 d", "-ERR wrong number of arguments for 'msetnx' command", "");
    expect("MSETNX c 1 c 2;GET c", ":1 $1 2", "c");
    expect("DEL a a d;UNLINK b c", ":1 :2", "abc");
    expect("SET d 1;DEL d", "+OK :1", "d");
}

static void rename_moves_value_type_and_time(void **state)
{
    expect("RENAME a a", "-ERR no such key", "");
    expect("SETEX b 5 old;SADD a x;RENAME a b;TTL b;TYPE b", "+OK :1 +OK :-1 +set", "ab");
    expect("SETEX c 9 x;RENAMENX c d;TTL d;TYPE c", "+OK :1 :9 +none", "cd");
    expect("RENAME b b;RENAMENX b b;RENAMENX b d", "+OK :0 :0", "");
    expect("RENAME b a;RENAME d b;RENAME a d", "+OK +OK +OK", "abd");
    expect("GET b;SMEMBERS d", "$1 x *1 $1 x", "");
}

static void ranges_are_clamped_and_gaps_are_zeros(void **state)
{
    expect("SETRANGE a 5 ;GETRANGE a 0 -1;STRLEN a", ":0 $0  :0", "");
    expect("APPEND b ;EXISTS b", ":0 :1", "b");
    expect("SETRANGE a 2 x;APPEND a yz;SETRANGE a 1 w;GET a", ":3 :5 :5 $5 0wxyz", "a");
    expect("GETRANGE a 1 2;GETRANGE a -2 9223372036854775807", "$2 wx $2 yz", "");
    expect("GETRANGE a 0 -9;GETRANGE a -8 -9;GETRANGE a 3 2", "$1 0 $0  $0 ", "");
    expect("SETRANGE a -1 x", "-ERR offset is out of range", "");
}

static void counters_take_only_strict_integers(void **state)
{
    expect("INCR a;INCRBY a 9;DECR a;DECRBY a 20;GET a", ":1 :10 :9 :-11 $3 -11", "a");
    expect("INCRBY a +1;INCRBY a 01;INCRBY a -0", NO_INTEGER " " NO_INTEGER " " NO_INTEGER, "");
    expect("DECRBY a -9223372036854775808", "-ERR decrement would overflow", "");
    expect("INCRBY b -9223372036854775808", ":-9223372036854775808", "b");
    expect("DECR b", "-ERR increment or decrement would overflow", "");
    expect("SET c ;INCR c", "+OK " NO_INTEGER, "c");
    expect("SETEX d 5 1;INCR d;APPEND d 0;TTL d", "+OK :2 :2 :5", "d");
}

static void floats_print_without_exponent_or_trailing_zeros(void **state)
{
    expect("INCRBYFLOAT a 10.5;INCRBYFLOAT a 0.25;INCRBYFLOAT a 8.925e1", "$4 10.5 $5 10.75 $3 100",
           "a");
    expect("INCRBYFLOAT b -1e-20", "$1 0", "b");
    expect("INCRBYFLOAT a inf", "-ERR increment would produce NaN or Infinity", "");
    expect("INCRBYFLOAT a nan", "-ERR value is not a valid float", "");
    expect("INCRBYFLOAT a 1e5000", "-ERR value is not a valid float", "");
    expect("INCRBYFLOAT a 1x", "-ERR value is not a valid float", "");
}

static void expire_obeys_its_conditions(void **state)
{
    expect("EXPIRE a 5;PERSIST a;TTL a;EXPIRETIME a", ":0 :0 :-2 :-2", "");
    run("SET a 1");
    expect("EXPIRE a 5 XX;EXPIRE a 5 GT;PERSIST a;PEXPIRETIME a", ":0 :0 :0 :-1", "");
    expect("PEXPIRE a 1500 LT;TTL a;EXPIRETIME a;PEXPIRETIME a", ":1 :2 :1002 :1001500", "a");
    expect("EXPIRE a 9 NX;PEXPIRE a 1500 GT;PEXPIRE a 1500 LT", ":0 :0 :0", "");
    expect("EXPIREAT a 1009 XX GT;TTL a;PERSIST a;TTL a", ":1 :9 :1 :-1", "a");
    expect("EXPIRE a x NX GT",
           "-ERR NX and XX, GT or LT options at the same time are not compatible", "");
    expect("EXPIRE a 1 LT GT", "-ERR GT and LT options at the same time are not compatible", "");
    expect("EXPIRE a 1 x\r\ny\n", "-ERR Unsupported option x  y", "");
    expect("EXPIRE a 9223372036854776", "-ERR invalid expire time in 'expire' command", "");
    expect("PEXPIREAT a 9223372036854775807;PEXPIRETIME a", ":1 :281474976710655", "a");
    expect("EXPIRE a 0;EXISTS a", ":1 :0", "a");
}

static void a_value_without_a_time_gets_that_of_its_bucket(void **state)
{
    scene.in.bucket_ttl_ms = 60000;
    run("INCR a;HSET b f 1;SET c 1 KEEPTTL;SETEX d 5 1");
    expect("TTL a;TTL b;TTL c;TTL d", ":60 :60 :60 :5", "");
    scene.in.time_ms += 1000;
    run("INCR a;PERSIST b;HSET b g 1;MSET c 2;SET d 2");
    expect("TTL a;TTL b;TTL c;TTL d", ":59 :-1 :60 :60", "");
}

static void hashes_keep_their_fields_in_order(void **state)
{
    expect("HSET a n 1 b 2 n 3;HMSET a  e z 4;HSETNX a c 5", ":2 +OK :1", "a");
    assert_true(
        slice_equal(scene.states[0].value, slice_str("0:,1:e,1:b,1:2,1:c,1:5,1:n,1:3,1:z,1:4,")));
    expect("HSETNX a c 6;HDEL a x;HLEN a;HEXISTS a b;HGET a n;HGET a o", ":0 :0 :5 :1 $1 3 $-1",
           "");
    expect("HMGET a z x ;HMGET b x", "*3 $1 4 $-1 $1 e *1 $-1", "");
    expect("HSET a b 2", ":0", "a");
    expect("HDEL a z  z c;HKEYS a;HVALS a", ":3 *2 $1 b $1 n *2 $1 2 $1 3", "a");
    expect("HGETALL a;HGETALL b;TYPE a", "*4 $1 b $1 2 $1 n $1 3 *0 +hash", "");
    expect("HSET a f 1 g", "-ERR wrong number of arguments for 'hset' command", "");
    expect("SADD a x;SCARD a;INCR a", WRONGTYPE " " WRONGTYPE " " WRONGTYPE, "");
    expect("HDEL a b n;EXISTS a", ":2 :0", "a");
}

static void fields_count_and_a_failed_sum_makes_no_hash(void **state)
{
    expect("HINCRBY a f x", NO_INTEGER, "");
    expect("HINCRBYFLOAT a f inf", "-ERR value is NaN or Infinity", "");
    expect("HINCRBY a f 2;HINCRBY a f 3;HINCRBYFLOAT a f .5;HSET a g x", ":2 :5 $3 5.5 :1", "a");
    expect("HINCRBY a f 1", "-ERR hash value is not an integer", "");
    expect("HINCRBYFLOAT a g 1", "-ERR hash value is not a float", "");
}

static void sets_write_only_for_a_new_or_lost_member(void **state)
{
    expect("SADD a y x y", ":2", "a");
    expect("SADD a x;SREM a z;SREM b z;SPOP a 0;SPOP b;SPOP b 2", ":0 :0 :0 *0 $-1 *0", "");
    expect("SCARD a;SISMEMBER a x;SMISMEMBER a z y", ":2 :1 *2 :0 :1", "");
    expect("SPOP a -1;SPOP a 1 2", "-ERR value is out of range, must be positive " SYNTAX, "");
    expect("SREM a x;SMEMBERS a;SPOP a 9;EXISTS a", ":1 *1 $1 y *1 $1 y :0", "a");
}

static void spop_takes_each_member_about_as_often(void **state)
{
    unsigned counts[4] = {0};

    for (scene.seed = 0; scene.seed < 400; scene.seed++) {
        const char *replies;
        char check[32];

        run("SADD a 0 1 2 3");
        replies = run("SPOP a 2");
        counts[replies[6] - '0']++;
        counts[replies[11] - '0']++;
        snprintf(check, sizeof check, "SMISMEMBER a %c %c;SCARD a", replies[6], replies[11]);
        expect(check, "*2 :0 :0 :2", "");
    }
    for (size_t i = 0; i < 4; i++)
        assert_in_range(counts[i], 160, 240);
}

static void scans_give_all_that_matches(void **state)
{
    run("HSET a ab 1 ac 2 b 3;SADD b x y");
    expect("HSCAN a 0 MATCH a? COUNT 1", "*2 $1 0 *4 $2 ab $1 1 $2 ac $1 2", "");
    expect("SSCAN b 17;SSCAN c 0 COUNT 0", "*2 $1 0 *2 $1 x $1 y *2 $1 0 *0", "");
    expect("SSCAN b 0 COUNT 0;SSCAN b 0 MATCH;SSCAN a 0", SYNTAX " " SYNTAX " " WRONGTYPE, "");
    expect("SSCAN b x;SSCAN b 18446744073709551616", "-ERR invalid cursor -ERR invalid cursor", "");
    expect("SSCAN b \t0", "-ERR invalid cursor", ""); /* as in Redis 7.0; 8.0 skips white space */
}

static void resp3_has_its_own_nulls_maps_and_sets(void **state)
{
    scene.version = 3;
    run("HSET a f 1;SADD b x");
    expect("GET c;HGETALL a;HKEYS a;SMEMBERS b;SPOP b 1", "_ %1 $1 f $1 1 *1 $1 f ~1 $1 x ~1 $1 x",
           "b");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENE_TEST(set_obeys_its_conditions),
        SCENE_TEST(set_replaces_any_type_unless_it_reads),
        SCENE_TEST(set_gives_keeps_or_drops_the_time),
        SCENE_TEST(getex_writes_only_for_a_new_time),
        SCENE_TEST(deletes_obey_their_conditions),
        SCENE_TEST(commands_on_many_keys_count_as_redis_does),
        SCENE_TEST(rename_moves_value_type_and_time),
        SCENE_TEST(ranges_are_clamped_and_gaps_are_zeros),
        SCENE_TEST(counters_take_only_strict_integers),
        SCENE_TEST(floats_print_without_exponent_or_trailing_zeros),
        SCENE_TEST(expire_obeys_its_conditions),
        SCENE_TEST(a_value_without_a_time_gets_that_of_its_bucket),
        SCENE_TEST(hashes_keep_their_fields_in_order),
        SCENE_TEST(fields_count_and_a_failed_sum_makes_no_hash),
        SCENE_TEST(sets_write_only_for_a_new_or_lost_member),
        SCENE_TEST(spop_takes_each_member_about_as_often),
        SCENE_TEST(scans_give_all_that_matches),
        SCENE_TEST(resp3_has_its_own_nulls_maps_and_sets),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
