/* The labels of charsets: those of the WHATWG Encoding Standard, those of glibc's iconv, and a few more that mail
 * programs write. */
#include "proto/message/charset.h"

#include <stdlib.h>

#define KEY_BYTES 32

struct label {
    const char *key; /* as label_key makes it */
    const char *name;
};

/* In the order of their keys. As in the Encoding Standard, a label stands for the superset that its senders use:
 * ISO-8859-1 for CP1252, ISO-8859-9 for CP1254, TIS-620 for IBM874, GB2312 and GBK for GB18030, Shift_JIS for CP932,
 * EUC-KR for UHC, KOI8-U for KOI8-RU, and ISO-2022-JP for ISO-2022-JP-2, which has half-width kana. */
/* clang-format off */
static const struct label labels[] = {
    {"10007", "CP10007"}, {"1004", "IBM1004"}, {"1008", "IBM1008"}, {"1025", "IBM1025"}, {"1026", "IBM1026"},
    {"1046", "IBM1046"}, {"1047", "IBM1047"}, {"1064611993", "UTF-32BE"}, {"1064611993ucs4", "UTF-32BE"},
    {"1070", "IBM037"}, {"1079", "IBM284"}, {"1081", "IBM297"}, {"1084", "IBM500"}, {"1089", "ISO-8859-6"},
    {"1097", "IBM1097"}, {"1112", "IBM1112"}, {"1122", "IBM1122"}, {"1123", "IBM1123"}, {"1124", "IBM1124"},
    {"1125", "CP1125"}, {"1129", "IBM1129"}, {"1130", "IBM1130"}, {"1132", "IBM1132"}, {"1133", "IBM1133"},
    {"1137", "IBM1137"}, {"1140", "IBM1140"}, {"1141", "IBM1141"}, {"1142", "IBM1142"}, {"1143", "IBM1143"},
    {"1144", "IBM1144"}, {"1145", "IBM1145"}, {"1146", "IBM1146"}, {"1147", "IBM1147"}, {"1148", "IBM1148"},
    {"1149", "IBM1149"}, {"1153", "IBM1153"}, {"1154", "IBM1154"}, {"1155", "IBM1155"}, {"1156", "IBM1156"},
    {"1157", "IBM1157"}, {"1158", "IBM1158"}, {"1160", "IBM1160"}, {"1161", "IBM1161"}, {"1162", "IBM1162"},
    {"11621162", "IBM1162"}, {"1163", "IBM1163"}, {"1164", "IBM1164"}, {"1166", "IBM1166"}, {"1167", "IBM1167"},
    {"1250", "CP1250"}, {"1251", "CP1251"}, {"1252", "CP1252"}, {"1253", "CP1253"}, {"1254", "CP1254"},
    {"1255", "CP1255"}, {"1256", "CP1256"}, {"1257", "CP1257"}, {"1258", "CP1258"}, {"12712", "IBM12712"},
    {"1282", "MAC-CENTRALEUROPE"}, {"1361", "JOHAB"}, {"1364", "IBM1364"}, {"1371", "IBM1371"}, {"1388", "IBM1388"},
    {"1390", "IBM1390"}, {"1399", "IBM1399"}, {"16804", "IBM16804"}, {"20127", "US-ASCII"}, {"20866", "KOI8-R"},
    {"256", "IBM256"}, {"273", "IBM273"}, {"274", "IBM274"}, {"275", "IBM275"}, {"277", "IBM277"}, {"278", "IBM278"},
    {"280", "IBM280"}, {"281", "IBM281"}, {"282", "IBM037"}, {"284", "IBM284"}, {"285", "IBM285"}, {"290", "IBM290"},
    {"297", "IBM297"}, {"31j", "CP932"}, {"367", "US-ASCII"}, {"37", "IBM037"}, {"38", "IBM038"}, {"420", "IBM420"},
    {"423", "IBM423"}, {"424", "IBM424"}, {"437", "IBM437"}, {"4517", "IBM4517"}, {"4899", "IBM4899"},
    {"4909", "IBM4909"}, {"4971", "IBM4971"}, {"500", "IBM500"}, {"500v1", "IBM500"}, {"50220", "ISO-2022-JP-2"},
    {"50221", "ISO-2022-JP-2"}, {"51932", "EUC-JP"}, {"5347", "IBM5347"}, {"54936", "GB18030"}, {"65001", "UTF-8"},
    {"737", "CP737"}, {"770", "CP770"}, {"771", "CP771"}, {"772", "CP772"}, {"773", "CP773"}, {"774", "CP774"},
    {"775", "CP775"}, {"803", "IBM803"}, {"813", "ISO-8859-7"}, {"819", "CP1252"}, {"848", "CP1125"}, {"850", "IBM850"},
    {"851", "IBM851"}, {"852", "IBM852"}, {"855", "IBM855"}, {"856", "IBM856"}, {"857", "IBM857"}, {"858", "IBM858"},
    {"860", "IBM860"}, {"861", "IBM861"}, {"862", "IBM862"}, {"863", "IBM863"}, {"864", "IBM864"}, {"865", "IBM865"},
    {"866", "IBM866"}, {"866nav", "IBM866NAV"}, {"868", "IBM868"}, {"869", "IBM869"}, {"870", "IBM870"},
    {"871", "IBM871"}, {"874", "IBM874"}, {"875", "IBM875"}, {"880", "IBM880"}, {"88591", "CP1252"},
    {"885910", "ISO-8859-10"}, {"885911", "IBM874"}, {"885913", "ISO-8859-13"}, {"885914", "ISO-8859-14"},
    {"885915", "ISO-8859-15"}, {"885916", "ISO-8859-16"}, {"88592", "ISO-8859-2"}, {"88593", "ISO-8859-3"},
    {"88594", "ISO-8859-4"}, {"88595", "ISO-8859-5"}, {"88596", "ISO-8859-6"}, {"88597", "ISO-8859-7"},
    {"88598", "ISO-8859-8"}, {"88599", "CP1254"}, {"891", "IBM891"}, {"901", "IBM901"}, {"902", "IBM902"},
    {"903", "IBM903"}, {"9030", "IBM9030"}, {"904", "IBM904"}, {"905", "IBM905"}, {"9066", "IBM9066"},
    {"912", "ISO-8859-2"}, {"915", "ISO-8859-5"}, {"916", "ISO-8859-8"}, {"918", "IBM918"}, {"920", "CP1254"},
    {"921", "IBM921"}, {"922", "IBM922"}, {"930", "IBM930"}, {"932", "CP932"}, {"933", "IBM933"}, {"935", "IBM935"},
    {"936", "GB18030"}, {"937", "IBM937"}, {"939", "IBM939"}, {"943", "IBM943"}, {"9448", "IBM9448"}, {"949", "UHC"},
    {"950", "BIG5"}, {"a71", "CSA_Z243.4-1985-1"}, {"a72", "CSA_Z243.4-1985-2"}, {"ansix3110", "ANSI_X3.110"},
    {"ansix31101983", "ANSI_X3.110"}, {"ansix34", "US-ASCII"}, {"ansix341968", "US-ASCII"}, {"ansix341986", "US-ASCII"},
    {"arabic", "ISO-8859-6"}, {"arabic7", "ASMO_449"}, {"armscii8", "ARMSCII-8"}, {"ascii", "US-ASCII"},
    {"asmo449", "ASMO_449"}, {"asmo708", "ISO-8859-6"}, {"at500", "ANSI_X3.110"}, {"at5001983", "ANSI_X3.110"},
    {"az243419851", "CSA_Z243.4-1985-1"}, {"az243419852", "CSA_Z243.4-1985-2"}, {"baltic", "ISO-8859-13"},
    {"big5", "BIG5"}, {"big5hkscs", "BIG5HKSCS"}, {"bigfive", "BIG5"}, {"brf", "BRF"}, {"bs4730", "BS_4730"},
    {"ca", "CSA_Z243.4-1985-1"}, {"chinese", "GB18030"}, {"cn", "GB_1988-80"}, {"cnbig5", "BIG5"}, {"cngb", "GB18030"},
    {"cpar", "IBM868"}, {"cpgr", "IBM869"}, {"cphu", "CWI"}, {"cpibm861", "IBM861"}, {"cuba", "NC_NC00-10"},
    {"cwi", "CWI"}, {"cwi2", "CWI"}, {"cyrillic", "ISO-8859-5"}, {"de", "DIN_66003"}, {"dec", "DEC-MCS"},
    {"decmcs", "DEC-MCS"}, {"din66003", "DIN_66003"}, {"dk", "DS_2089"}, {"ds2089", "DS_2089"}, {"e13b", "ISO_2033"},
    {"ebcdicatde", "EBCDIC-AT-DE"}, {"ebcdicatdea", "EBCDIC-AT-DE-A"}, {"ebcdicbe", "IBM274"}, {"ebcdicbr", "IBM275"},
    {"ebcdiccafr", "EBCDIC-CA-FR"}, {"ebcdiccpar1", "IBM420"}, {"ebcdiccpar2", "IBM918"}, {"ebcdiccpbe", "IBM500"},
    {"ebcdiccpca", "IBM037"}, {"ebcdiccpch", "IBM500"}, {"ebcdiccpdk", "IBM277"}, {"ebcdiccpes", "IBM284"},
    {"ebcdiccpfi", "IBM278"}, {"ebcdiccpfr", "IBM297"}, {"ebcdiccpgb", "IBM285"}, {"ebcdiccpgr", "IBM423"},
    {"ebcdiccphe", "IBM424"}, {"ebcdiccpis", "IBM871"}, {"ebcdiccpit", "IBM280"}, {"ebcdiccpnl", "IBM037"},
    {"ebcdiccpno", "IBM277"}, {"ebcdiccproece", "IBM870"}, {"ebcdiccpse", "IBM278"}, {"ebcdiccptr", "IBM905"},
    {"ebcdiccpus", "IBM037"}, {"ebcdiccpwt", "IBM037"}, {"ebcdiccpyu", "IBM870"}, {"ebcdiccyrillic", "IBM880"},
    {"ebcdicdkno", "EBCDIC-DK-NO"}, {"ebcdicdknoa", "EBCDIC-DK-NO-A"}, {"ebcdices", "EBCDIC-ES"},
    {"ebcdicesa", "EBCDIC-ES-A"}, {"ebcdicess", "EBCDIC-ES-S"}, {"ebcdicfise", "EBCDIC-FI-SE"},
    {"ebcdicfisea", "EBCDIC-FI-SE-A"}, {"ebcdicfr", "EBCDIC-FR"}, {"ebcdicgreek", "IBM875"}, {"ebcdicint", "IBM038"},
    {"ebcdicint1", "IBM256"}, {"ebcdicisfriss", "EBCDIC-IS-FRISS"}, {"ebcdicit", "EBCDIC-IT"}, {"ebcdicjpe", "IBM281"},
    {"ebcdicjpkana", "IBM290"}, {"ebcdicpt", "EBCDIC-PT"}, {"ebcdicuk", "EBCDIC-UK"}, {"ebcdicus", "EBCDIC-US"},
    {"ecma114", "ISO-8859-6"}, {"ecma118", "ISO-8859-7"}, {"ecma128", "CP1254"}, {"ecmacyrillic", "ECMA-CYRILLIC"},
    {"elot928", "ISO-8859-7"}, {"es", "ES"}, {"es2", "ES2"}, {"euccn", "GB18030"}, {"eucjisx0213", "EUC-JISX0213"},
    {"eucjp", "EUC-JP"}, {"eucjpms", "EUC-JP-MS"}, {"eucjpopen", "EUC-JP-MS"}, {"eucjpwin", "EUC-JP-MS"},
    {"euckr", "UHC"}, {"eucpkdfmtjapanese", "EUC-JP"}, {"euctw", "EUC-TW"}, {"fi", "SEN_850200_B"},
    {"fr", "NF_Z_62-010"}, {"gb", "BS_4730"}, {"gb13000", "GB18030"}, {"gb18030", "GB18030"},
    {"gb198880", "GB_1988-80"}, {"gb2312", "GB18030"}, {"gb231280", "GB18030"}, {"gbk", "GB18030"},
    {"georgianacademy", "GEORGIAN-ACADEMY"}, {"georgianps", "GEORGIAN-PS"}, {"gost19768", "GOST_19768-74"},
    {"gost1976874", "GOST_19768-74"}, {"greek", "ISO-8859-7"}, {"greek7", "GREEK7"}, {"greek7old", "GREEK7-OLD"},
    {"greek8", "ISO-8859-7"}, {"greekccitt", "GREEK-CCITT"}, {"hebrew", "ISO-8859-8"}, {"hpgreek8", "HP-GREEK8"},
    {"hproman8", "HP-ROMAN8"}, {"hproman9", "HP-ROMAN9"}, {"hpthai8", "HP-THAI8"}, {"hpturkish8", "HP-TURKISH8"},
    {"hu", "MSZ_7795.3"}, {"iecp271", "IEC_P27-1"}, {"inis", "INIS"}, {"inis8", "INIS-8"},
    {"iniscyrillic", "INIS-CYRILLIC"}, {"isiri3342", "ISIRI-3342"}, {"iso10367box", "ISO_10367-BOX"},
    {"iso103t618bit", "T.61-8BIT"}, {"iso10646", "UTF-32BE"}, {"iso10646ucs2", "UTF-16"}, {"iso10646ucs4", "UTF-32BE"},
    {"iso10646utf8", "UTF-8"}, {"iso10swedish", "SEN_850200_B"}, {"iso111ecmacyrillic", "ECMA-CYRILLIC"},
    {"iso115481", "ISO_11548-1"}, {"iso11swedishfornames", "SEN_850200_C"}, {"iso121canadian1", "CSA_Z243.4-1985-1"},
    {"iso122canadian2", "CSA_Z243.4-1985-2"}, {"iso139csn369103", "CSN_369103"}, {"iso141jusib1002", "JUS_I.B1.002"},
    {"iso143iecp271", "IEC_P27-1"}, {"iso14jisc6220ro", "JIS_C6220-1969-RO"}, {"iso150", "GREEK-CCITT"},
    {"iso150greekccitt", "GREEK-CCITT"}, {"iso151cuba", "NC_NC00-10"}, {"iso153gost1976874", "GOST_19768-74"},
    {"iso15italian", "IT"}, {"iso16portugese", "PT"}, {"iso17spanish", "ES"}, {"iso18greek7old", "GREEK7-OLD"},
    {"iso19latingreek", "LATIN-GREEK"}, {"iso2022cn", "ISO-2022-CN"}, {"iso2022jp", "ISO-2022-JP-2"},
    {"iso2022jp2", "ISO-2022-JP-2"}, {"iso2022jp3", "ISO-2022-JP-3"}, {"iso2022kr", "ISO-2022-KR"},
    {"iso2033", "ISO_2033"}, {"iso20331983", "ISO_2033"}, {"iso21german", "DIN_66003"},
    {"iso25french", "NF_Z_62-010_1973"}, {"iso27latingreek1", "LATIN-GREEK-1"}, {"iso49inis", "INIS"},
    {"iso4unitedkingdom", "BS_4730"}, {"iso50inis8", "INIS-8"}, {"iso51iniscyrillic", "INIS-CYRILLIC"},
    {"iso5427", "ISO_5427"}, {"iso54271981", "ISO_5427-EXT"}, {"iso5427cyrillic", "ISO_5427"},
    {"iso5427cyrillic1981", "ISO_5427-EXT"}, {"iso5427ext", "ISO_5427-EXT"}, {"iso5428", "ISO_5428"},
    {"iso54281980", "ISO_5428"}, {"iso5428greek", "ISO_5428"}, {"iso58gb1988", "GB_1988-80"},
    {"iso58gb231280", "GB18030"}, {"iso60danishnorwegian", "NS_4551-1"}, {"iso60norwegian1", "NS_4551-1"},
    {"iso61norwegian2", "NS_4551-2"}, {"iso646ca", "CSA_Z243.4-1985-1"}, {"iso646ca2", "CSA_Z243.4-1985-2"},
    {"iso646cn", "GB_1988-80"}, {"iso646cu", "NC_NC00-10"}, {"iso646danish", "DS_2089"}, {"iso646de", "DIN_66003"},
    {"iso646dk", "DS_2089"}, {"iso646es", "ES"}, {"iso646es2", "ES2"}, {"iso646fi", "SEN_850200_B"},
    {"iso646fr", "NF_Z_62-010"}, {"iso646fr1", "NF_Z_62-010_1973"}, {"iso646gb", "BS_4730"}, {"iso646hu", "MSZ_7795.3"},
    {"iso646irv1991", "US-ASCII"}, {"iso646it", "IT"}, {"iso646jp", "JIS_C6220-1969-RO"},
    {"iso646jpocrb", "JIS_C6229-1984-B"}, {"iso646kr", "KSC5636"}, {"iso646no", "NS_4551-1"},
    {"iso646no2", "NS_4551-2"}, {"iso646pt", "PT"}, {"iso646pt2", "PT2"}, {"iso646se", "SEN_850200_B"},
    {"iso646se2", "SEN_850200_C"}, {"iso646us", "US-ASCII"}, {"iso646yu", "JUS_I.B1.002"}, {"iso6937", "ISO_6937"},
    {"iso69371992", "ISO_6937"}, {"iso69372", "ISO_6937-2"}, {"iso693721983", "ISO_6937-2"},
    {"iso69french", "NF_Z_62-010"}, {"iso84portuguese2", "PT2"}, {"iso85spanish2", "ES2"},
    {"iso86hungarian", "MSZ_7795.3"}, {"iso88591", "CP1252"}, {"iso885910", "ISO-8859-10"},
    {"iso8859101992", "ISO-8859-10"}, {"iso885911", "IBM874"}, {"iso885911987", "CP1252"}, {"iso885913", "ISO-8859-13"},
    {"iso885914", "ISO-8859-14"}, {"iso8859141998", "ISO-8859-14"}, {"iso885915", "ISO-8859-15"},
    {"iso8859151998", "ISO-8859-15"}, {"iso885916", "ISO-8859-16"}, {"iso8859162001", "ISO-8859-16"},
    {"iso88592", "ISO-8859-2"}, {"iso885921987", "ISO-8859-2"}, {"iso88593", "ISO-8859-3"},
    {"iso885931988", "ISO-8859-3"}, {"iso88594", "ISO-8859-4"}, {"iso885941988", "ISO-8859-4"},
    {"iso88595", "ISO-8859-5"}, {"iso885951988", "ISO-8859-5"}, {"iso88596", "ISO-8859-6"},
    {"iso885961987", "ISO-8859-6"}, {"iso88596e", "ISO-8859-6"}, {"iso88596i", "ISO-8859-6"},
    {"iso88597", "ISO-8859-7"}, {"iso885971987", "ISO-8859-7"}, {"iso885972003", "ISO-8859-7"},
    {"iso88598", "ISO-8859-8"}, {"iso885981988", "ISO-8859-8"}, {"iso88598e", "ISO-8859-8"},
    {"iso88598i", "ISO-8859-8"}, {"iso88599", "CP1254"}, {"iso885991989", "CP1254"}, {"iso88599e", "ISO-8859-9E"},
    {"iso88greek7", "GREEK7"}, {"iso89asmo449", "ASMO_449"}, {"iso90", "ISO_6937-2"}, {"iso9036", "ASMO_449"},
    {"iso92jisc62991984b", "JIS_C6229-1984-B"}, {"iso99naplps", "ANSI_X3.110"}, {"isoceltic", "ISO-8859-14"},
    {"isoir10", "SEN_850200_B"}, {"isoir100", "CP1252"}, {"isoir101", "ISO-8859-2"}, {"isoir103", "T.61-8BIT"},
    {"isoir109", "ISO-8859-3"}, {"isoir11", "SEN_850200_C"}, {"isoir110", "ISO-8859-4"}, {"isoir111", "ECMA-CYRILLIC"},
    {"isoir121", "CSA_Z243.4-1985-1"}, {"isoir122", "CSA_Z243.4-1985-2"}, {"isoir126", "ISO-8859-7"},
    {"isoir127", "ISO-8859-6"}, {"isoir138", "ISO-8859-8"}, {"isoir139", "CSN_369103"},
    {"isoir14", "JIS_C6220-1969-RO"}, {"isoir141", "JUS_I.B1.002"}, {"isoir143", "IEC_P27-1"},
    {"isoir144", "ISO-8859-5"}, {"isoir148", "CP1254"}, {"isoir149", "UHC"}, {"isoir15", "IT"},
    {"isoir150", "GREEK-CCITT"}, {"isoir151", "NC_NC00-10"}, {"isoir153", "GOST_19768-74"},
    {"isoir155", "ISO_10367-BOX"}, {"isoir156", "ISO_6937"}, {"isoir157", "ISO-8859-10"}, {"isoir16", "PT"},
    {"isoir166", "IBM874"}, {"isoir17", "ES"}, {"isoir179", "ISO-8859-13"}, {"isoir18", "GREEK7-OLD"},
    {"isoir19", "LATIN-GREEK"}, {"isoir193", "UTF-8"}, {"isoir197", "ISO-IR-197"}, {"isoir199", "ISO-8859-14"},
    {"isoir203", "ISO-8859-15"}, {"isoir209", "ISO-IR-209"}, {"isoir21", "DIN_66003"}, {"isoir226", "ISO-8859-16"},
    {"isoir25", "NF_Z_62-010_1973"}, {"isoir27", "LATIN-GREEK-1"}, {"isoir37", "ISO_5427"}, {"isoir4", "BS_4730"},
    {"isoir49", "INIS"}, {"isoir50", "INIS-8"}, {"isoir51", "INIS-CYRILLIC"}, {"isoir54", "ISO_5427-EXT"},
    {"isoir55", "ISO_5428"}, {"isoir57", "GB_1988-80"}, {"isoir58", "GB18030"}, {"isoir6", "US-ASCII"},
    {"isoir60", "NS_4551-1"}, {"isoir61", "NS_4551-2"}, {"isoir69", "NF_Z_62-010"}, {"isoir81", "NATS-SEFI"},
    {"isoir84", "PT2"}, {"isoir85", "ES2"}, {"isoir86", "MSZ_7795.3"}, {"isoir88", "GREEK7"}, {"isoir89", "ASMO_449"},
    {"isoir90", "ISO_6937-2"}, {"isoir91", "NATS-DANO"}, {"isoir92", "JIS_C6229-1984-B"}, {"isoir98", "ISO_2033"},
    {"isoir99", "ANSI_X3.110"}, {"isolatin1", "CP1252"}, {"isolatin2", "ISO-8859-2"}, {"isolatin3", "ISO-8859-3"},
    {"isolatin4", "ISO-8859-4"}, {"isolatin5", "CP1254"}, {"isolatin6", "ISO-8859-10"}, {"isolatin9", "ISO-8859-15"},
    {"isolatinarabic", "ISO-8859-6"}, {"isolatincyrillic", "ISO-8859-5"}, {"isolatingreek", "ISO-8859-7"},
    {"isolatinhebrew", "ISO-8859-8"}, {"isotr115481", "ISO_11548-1"}, {"it", "IT"},
    {"jisc62201969ro", "JIS_C6220-1969-RO"}, {"jisc62291984b", "JIS_C6229-1984-B"}, {"johab", "JOHAB"},
    {"jp", "JIS_C6220-1969-RO"}, {"jpocrb", "JIS_C6229-1984-B"}, {"js", "JUS_I.B1.002"}, {"jusib1002", "JUS_I.B1.002"},
    {"koi", "KOI8-R"}, {"koi7", "ISO_5427"}, {"koi8", "KOI8-R"}, {"koi8r", "KOI8-R"}, {"koi8ru", "KOI8-RU"},
    {"koi8t", "KOI8-T"}, {"koi8u", "KOI8-RU"}, {"korean", "UHC"}, {"ksc5601", "UHC"}, {"ksc56011987", "UHC"},
    {"ksc56011989", "UHC"}, {"ksc5636", "KSC5636"}, {"l1", "CP1252"}, {"l10", "ISO-8859-16"}, {"l2", "ISO-8859-2"},
    {"l3", "ISO-8859-3"}, {"l4", "ISO-8859-4"}, {"l5", "CP1254"}, {"l6", "ISO-8859-10"}, {"l7", "ISO-8859-13"},
    {"l8", "ISO-8859-14"}, {"l9", "ISO-8859-15"}, {"latin0", "ISO-8859-15"}, {"latin1", "CP1252"},
    {"latin10", "ISO-8859-16"}, {"latin2", "ISO-8859-2"}, {"latin3", "ISO-8859-3"}, {"latin4", "ISO-8859-4"},
    {"latin5", "CP1254"}, {"latin6", "ISO-8859-10"}, {"latin7", "ISO-8859-13"}, {"latin8", "ISO-8859-14"},
    {"latin9", "ISO-8859-15"}, {"latingreek", "LATIN-GREEK"}, {"latingreek1", "LATIN-GREEK-1"},
    {"logical", "ISO-8859-8"}, {"mac", "MACINTOSH"}, {"macce", "MAC-CENTRALEUROPE"},
    {"maccentraleurope", "MAC-CENTRALEUROPE"}, {"maccentraleurroman", "MAC-CENTRALEUROPE"}, {"maccyrillic", "MAC-UK"},
    {"macicelandic", "MAC-IS"}, {"macintosh", "MACINTOSH"}, {"macis", "MAC-IS"}, {"macroman", "MACINTOSH"},
    {"macsami", "MAC-SAMI"}, {"macuk", "MAC-UK"}, {"macukrainian", "MAC-UK"}, {"mik", "MIK"}, {"msansi", "CP1252"},
    {"msarab", "CP1256"}, {"mscp1361", "JOHAB"}, {"mscp949", "UHC"}, {"mscyrl", "CP1251"}, {"msee", "CP1250"},
    {"msgreek", "CP1253"}, {"mshebr", "CP1255"}, {"mskanji", "CP932"}, {"msmaccyrillic", "CP10007"},
    {"msturk", "CP1254"}, {"msz77953", "MSZ_7795.3"}, {"n369103", "CSN_369103"}, {"naplps", "ANSI_X3.110"},
    {"natsdano", "NATS-DANO"}, {"natssefi", "NATS-SEFI"}, {"ncnc0010", "NC_NC00-10"}, {"ncnc001081", "NC_NC00-10"},
    {"nfz62010", "NF_Z_62-010"}, {"nfz620101973", "NF_Z_62-010_1973"}, {"no", "NS_4551-1"}, {"no2", "NS_4551-2"},
    {"ns45511", "NS_4551-1"}, {"ns45512", "NS_4551-2"}, {"os2latin1", "IBM1004"}, {"osf00010001", "CP1252"},
    {"osf00010002", "ISO-8859-2"}, {"osf00010003", "ISO-8859-3"}, {"osf00010004", "ISO-8859-4"},
    {"osf00010005", "ISO-8859-5"}, {"osf00010006", "ISO-8859-6"}, {"osf00010007", "ISO-8859-7"},
    {"osf00010008", "ISO-8859-8"}, {"osf00010009", "CP1254"}, {"osf0001000a", "ISO-8859-10"},
    {"osf00010020", "US-ASCII"}, {"osf00010100", "UTF-16"}, {"osf00010101", "UTF-16"}, {"osf00010102", "UTF-16"},
    {"osf00010104", "UTF-32BE"}, {"osf00010105", "UTF-32BE"}, {"osf00010106", "UTF-32BE"}, {"osf00030010", "EUC-JP"},
    {"osf0004000a", "UHC"}, {"osf0005000a", "EUC-TW"}, {"osf05010001", "UTF-8"}, {"osf10010001", "HP-ROMAN8"},
    {"osf10010004", "HP-GREEK8"}, {"osf10010006", "HP-TURKISH8"}, {"osf10020025", "IBM037"}, {"osf10020111", "IBM273"},
    {"osf10020115", "IBM277"}, {"osf10020116", "IBM278"}, {"osf10020118", "IBM280"}, {"osf1002011c", "IBM284"},
    {"osf1002011d", "IBM285"}, {"osf10020122", "IBM290"}, {"osf10020129", "IBM297"}, {"osf100201a4", "IBM420"},
    {"osf100201a8", "IBM424"}, {"osf100201b5", "IBM437"}, {"osf100201f4", "IBM500"}, {"osf10020352", "IBM850"},
    {"osf10020354", "IBM852"}, {"osf10020357", "IBM855"}, {"osf10020359", "IBM857"}, {"osf1002035d", "IBM861"},
    {"osf1002035e", "IBM862"}, {"osf1002035f", "IBM863"}, {"osf10020360", "IBM864"}, {"osf10020364", "IBM868"},
    {"osf10020365", "IBM869"}, {"osf10020366", "IBM870"}, {"osf10020367", "IBM871"}, {"osf1002036b", "IBM875"},
    {"osf10020370", "IBM880"}, {"osf1002037b", "IBM891"}, {"osf10020387", "IBM903"}, {"osf10020388", "IBM904"},
    {"osf10020396", "IBM918"}, {"osf100203b5", "UHC"}, {"osf10020402", "IBM1026"}, {"osf10020417", "IBM1047"},
    {"pc775baltic", "CP775"}, {"pc850multilingual", "IBM850"}, {"pc858multilingual", "IBM858"},
    {"pc862latinhebrew", "IBM862"}, {"pc8codepage437", "IBM437"}, {"pcp852", "IBM852"}, {"pt", "PT"},
    {"pt154", "PT154"}, {"pt2", "PT2"}, {"r8", "HP-ROMAN8"}, {"r9", "HP-ROMAN9"}, {"rk1048", "RK1048"},
    {"roman8", "HP-ROMAN8"}, {"roman9", "HP-ROMAN9"}, {"ruscii", "CP1125"}, {"se", "SEN_850200_B"},
    {"se2", "SEN_850200_C"}, {"sen850200b", "SEN_850200_B"}, {"sen850200c", "SEN_850200_C"}, {"shiftjis", "CP932"},
    {"shiftjisx0213", "SHIFT_JISX0213"}, {"sjis", "CP932"}, {"sjisopen", "CP932"}, {"sjiswin", "CP932"},
    {"ss636127", "SEN_850200_B"}, {"strk10482002", "RK1048"}, {"stsev35888", "GOST_19768-74"},
    {"suneugreek", "ISO-8859-7"}, {"t61", "T.61-8BIT"}, {"t618bit", "T.61-8BIT"}, {"tcvn", "TCVN5712-1"},
    {"tcvn5712", "TCVN5712-1"}, {"tcvn57121", "TCVN5712-1"}, {"tcvn571211993", "TCVN5712-1"}, {"thai8", "HP-THAI8"},
    {"tis620", "IBM874"}, {"tis6200", "IBM874"}, {"tis62025291", "IBM874"}, {"tis62025330", "IBM874"},
    {"ts5881", "CP1254"}, {"tscii", "TSCII"}, {"turkish8", "HP-TURKISH8"}, {"ucs2", "UTF-16"}, {"ucs2be", "UTF-16BE"},
    {"ucs2le", "UTF-16LE"}, {"ucs4", "UTF-32BE"}, {"ucs4be", "UTF-32BE"}, {"ucs4le", "UTF-32LE"}, {"uhc", "UHC"},
    {"ujis", "EUC-JP"}, {"uk", "BS_4730"}, {"unicode", "UTF-16"}, {"unicode11utf7", "UTF-7"},
    {"unicode11utf8", "UTF-8"}, {"unicode20utf8", "UTF-8"}, {"unicodebig", "UTF-16BE"}, {"unicodefeff", "UTF-16"},
    {"unicodefffe", "UTF-16BE"}, {"unicodelittle", "UTF-16LE"}, {"us", "US-ASCII"}, {"usascii", "US-ASCII"},
    {"userdefined", "CP1252"}, {"utf16", "UTF-16"}, {"utf16be", "UTF-16BE"}, {"utf16le", "UTF-16LE"},
    {"utf32", "UTF-32"}, {"utf32be", "UTF-32BE"}, {"utf32le", "UTF-32LE"}, {"utf7", "UTF-7"},
    {"utf7imap", "UTF-7-IMAP"}, {"utf8", "UTF-8"}, {"viscii", "VISCII"}, {"visual", "ISO-8859-8"},
    {"wchart", "UTF-32LE"}, {"winbaltrim", "CP1257"}, {"winsami2", "WIN-SAMI-2"}, {"ws2", "WIN-SAMI-2"},
    {"yu", "JUS_I.B1.002"},
};
/* clang-format on */

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

/* Of a code page only the number counts, whichever vendor's name stands before it. */
static const char *without_vendor(const char *key)
{
    static const char *const vendors[] = {"windows", "win", "ibm", "cp", "ms", "dos"};
    for (size_t i = 0; i < sizeof(vendors) / sizeof(vendors[0]); i++) {
        size_t n = strlen(vendors[i]);
        if (key[0] == vendors[i][0] && strncmp(key, vendors[i], n) == 0 && is_digit(key[n])) {
            return key + n;
        }
    }
    return key;
}

/* What all spellings of a label have in common: its letters and digits, without "x-", IANA's "cs", a vendor and zeros
 * at the front. A label that is too long is cut, and no key is that long. */
static const char *label_key(struct slice label, char scratch[KEY_BYTES])
{
    size_t n = 0;
    while (slice_istarts_with(label, "x-") || slice_istarts_with(label, "x_")) {
        label = slice_sub(label, 2, label.n);
    }
    for (size_t i = 0; i < label.n && label.p[i] != '*' && n + 1 < KEY_BYTES; i++) {
        char c = (char)ascii_lower(label.p[i]);
        if (is_digit(c) || (c >= 'a' && c <= 'z')) {
            scratch[n++] = c;
        }
    }
    scratch[n] = '\0';
    const char *key = scratch;
    if (strncmp(key, "cs", 2) == 0) {
        key += 2;
    }
    key = without_vendor(key);
    return key + strspn(key, "0");
}

static int label_compare(const void *key, const void *row)
{
    return strcmp(key, ((const struct label *)row)->key);
}

const char *msg_charset_name(struct slice label)
{
    char scratch[KEY_BYTES];
    const struct label *row =
        bsearch(label_key(label, scratch), labels, sizeof(labels) / sizeof(labels[0]), sizeof(*row), label_compare);
    if (row == NULL) {
        return NULL;
    }
    return row->name;
}
